apiVersion: v2
name: starling
description: A peer-to-peer rate limiter for API gateways. All nodes together enforce one limit, without Redis or a leader.
type: application
version: 0.13.0
appVersion: 0.13.0
kubeVersion: ">=1.30.0-0"  # the preStop sleep, and sidecar containers
keywords: [rate-limiting, api-gateway, nginx, envoy]
