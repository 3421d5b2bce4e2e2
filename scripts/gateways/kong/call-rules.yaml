# Rules for gateways in front of a language model, or of any service whose calls take long or have a cost.
rules:
  - name: calls
    match: {principal: "*"}                       # each caller
    at_once: 10                                   # calls that run at the same time
    limits: [{tokens: 100000, per: 1m}, {tokens: 2000000, per: 1d}]
    expected_cost: 1500                           # roughly what a call costs; the nodes soon know better
    lease: 10m                                    # longer than the longest call

# For a budget in money, enable these lines and enter your prices for a million tokens. These are made up.
#  - name: money
#    match: {principal: "*"}
#    limits: [{usd: 25, per: month}]
#    expected_cost: 0.01
#prices:
#  usd:
#    "model-x*": {input: 2.50, cached_input: 0.25, output: 10}
