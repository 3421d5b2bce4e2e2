# The runbook on API rate limiting.
rateLimit:
  enabled: true
  learning: true
  redis:
    enabled: true
  rateSeconds: 10
  capacity: 500
  capacityByPrincipal:
  - principal: anonymous
    override: 1000
  rateSecondsByPrincipal:
  - principal: anonymous
    override: 5
  enforcing:
  - alice@example.com
  ignoring:
  - batch@example.com
