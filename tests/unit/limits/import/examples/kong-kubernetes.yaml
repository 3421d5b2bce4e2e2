apiVersion: configuration.konghq.com/v1
kind: KongPlugin
metadata:
  name: rate-limit-5-min
plugin: rate-limiting
config:
  minute: 5
  policy: local
---
apiVersion: configuration.konghq.com/v1
kind: KongClusterPlugin
metadata:
  name: global-rate-limit
  labels:
    global: "true"
plugin: rate-limiting
config:
  hour: 500
  limit_by: ip
---
apiVersion: v1
kind: Service
metadata:
  name: echo
  annotations:
    konghq.com/plugins: rate-limit-5-min
