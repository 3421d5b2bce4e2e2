# Rules for token-budget.yaml.
domain: ai
rules:
  - name: tokens
    match: {principal: "*"}                       # each API key
    limits: [{tokens: 100000, per: 1m}, {tokens: 2000000, per: 1d}]
    expected_cost: 1500                           # roughly what a call costs; the nodes soon know better
    at_once: 20                                   # calls that run at the same time
    lease: 10m                                    # longer than the longest call

# For a budget in money, enable these lines and enter your prices for a million tokens. These are made up.
#  - name: money
#    match: {principal: "*"}
#    limits: [{usd: 25, per: month}]
#    expected_cost: 0.01
#prices:
#  usd:
#    "model-x*": {input: 2.50, cached_input: 0.25, output: 10}
