"""What test_website.py and test_load_balancers.py set up: gateways, real applications, and their visitors."""
