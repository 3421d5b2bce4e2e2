# Made by `starling config import --from spinnaker` from spinnaker-kebab.yaml.
# The gateway must send `principal` (the user, or anonymous-<address> for callers without a name) and,
# if known, `source_app` (Gate's header X-RateLimit-App). Only the `rateLimit` block of the imported
# file was read; its other keys were ignored. Gate exempts `deck`, Spinnaker's front end,
# unless `app:deck` is in `enforcing`.
#
# spinnaker-kebab.yaml:7:3: note: filterOrder: not needed, because the gateway decides when it sends a check
# spinnaker-kebab.yaml:11:5: note: "orca": Starling compares this name exactly, Gate ignores upper and lower case; its limit is enforced
# spinnaker-kebab.yaml:12:5: note: "deck": Starling compares this name exactly, Gate ignores upper and lower case; its limit is enforced
# spinnaker-kebab.yaml:13:15: note: `app:` entries: Gate reads them only from Redis; they are carried over with the intended meaning
# spinnaker-kebab.yaml:13:27: note: `app:` entries: Gate reads them only from Redis; they are carried over with the intended meaning
rules:
  - name: per-principal
    match: {principal: "*"}
    limits: [{requests: 60, per: 10s}]
    overrides:
      - match: {principal: ci}
        limits: [{requests: 60, per: 1m}]
      - match: {principal: ci, source_app: orca}
        limits: [{requests: 25, per: 1m}]
      - match: {principal: ci, source_app: deck}
        limits: [{requests: 7, per: 1m}]
      - match: {source_app: orca}
        limits: [{requests: 25, per: 10s}]
        learning: false
      - match: {source_app: deck}
        limits: [{requests: 7, per: 10s}]
        learning: false
