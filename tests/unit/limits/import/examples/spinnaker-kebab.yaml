server:
  port: 8084
rate-limit:
  enabled: true
  learning: false
  capacity: 60
  filter-order: -100
  rate-seconds-by-principal:
  - {principal: ci, override: 60}
  capacity-by-source-app:
  - {source-app: orca, override: 25}
  - {source-app: deck, override: 7}
  enforcing: ["app:orca", "app:deck"]
