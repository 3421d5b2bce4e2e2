rules:
  - {name: plan, match: {plan: "*"}, limits: [{requests: 100, per: month}]}
  - {name: fixed, match: {fixed: "*"}, limits: [{requests: 100, per: 1d}]}
  - {name: sliding, match: {sliding: "*"}, limits: [{requests: 100, per: 1d}], algorithm: sliding_window}
  - {name: budget, match: {budget: "*"}, limits: [{tokens: 1000, per: month}], expected_cost: 100, lease: 1h}
  - {name: calls, match: {calls: "*"}, at_once: 5, lease: 1h}
  - {name: trial, match: {trial: "*"}, limits: [{requests: 0, per: 1d}]}
