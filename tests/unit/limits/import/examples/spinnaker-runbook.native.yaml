# Made by `starling config import --from spinnaker` from spinnaker-runbook.yaml.
# The gateway must send `principal` (the user, or anonymous-<address> for callers without a name) and,
# if known, `source_app` (Gate's header X-RateLimit-App). Only the `rateLimit` block of the imported
# file was read; its other keys were ignored. Gate exempts `deck`, Spinnaker's front end,
# unless `app:deck` is in `enforcing`.
#
# spinnaker-runbook.yaml:5:3: note: redis: not needed, because the nodes share their counts by themselves; limits and flags that are stored in Redis are not in this file, so they are not carried over
# spinnaker-runbook.yaml:10:5: note: anonymous: matches every principal that begins with it, such as anonymous-192.0.2.1; each has its own counters
learning: true
rules:
  - name: per-principal
    match: {principal: "*"}
    limits: [{requests: 500, per: 10s}]
    overrides:
      - match: {principal: "anonymous*"}
        limits: [{requests: 1000, per: 5s}]
      - match: {principal: "anonymous*", source_app: deck}
        unlimited: true
      - match: {source_app: deck}
        unlimited: true
    enforcing: [alice@example.com]
    ignoring: [batch@example.com]
