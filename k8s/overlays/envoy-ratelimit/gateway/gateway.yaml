apiVersion: v1
kind: ServiceAccount
metadata:
  name: gateway
automountServiceAccountToken: false
---
# For clients.
apiVersion: v1
kind: Service
metadata:
  name: gateway
spec:
  selector: {app.kubernetes.io/name: envoy, app.kubernetes.io/instance: gateway}
  ports:
    - {name: http, port: 80, targetPort: gateway, appProtocol: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: gateway
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app.kubernetes.io/name: envoy, app.kubernetes.io/instance: gateway}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: gateway
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: envoy, app.kubernetes.io/instance: gateway}
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  template:
    metadata:
      labels:
        starling-client: "true"  # the nodes' NetworkPolicy admits pods with this label from any namespace
    spec:
      serviceAccountName: gateway
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 101
        runAsGroup: 101
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: envoy, app.kubernetes.io/instance: gateway}
      containers:
        - name: envoy
          image: envoyproxy/envoy
          # Envoy adds this cluster to those of envoy.yaml. It is here because kustomize cannot put a namePrefix into a file, but
          # into a variable. It is not in `args`, which a patch replaces as a whole.
          command:
            - envoy
            - --config-yaml
            - |
              static_resources:
                clusters:
                  - name: starling-nodes  # an envoy.yaml of your own may have a cluster `starling`
                    alt_stat_name: starling
                    # The headless Service: DNS lists every ready node, and Envoy asks them in turn. All nodes enforce the same
                    # limits, so it does not matter which one is asked.
                    type: STRICT_DNS
                    lb_policy: ROUND_ROBIN
                    connect_timeout: 1s
                    typed_extension_protocol_options:
                      envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
                        "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
                        explicit_http_config: {http2_protocol_options: {}}    # h2c: HTTP/2 without TLS
                    # A check that a circuit breaker stops counts as an error, and its request passes. The defaults are 1024 checks
                    # and 3 retries.
                    circuit_breakers: {thresholds: [{max_requests: 1000000, max_pending_requests: 1000000, max_retries: 1000000}]}
                    common_lb_config: {healthy_panic_threshold: {value: 0}}   # do not wait for nodes that hang, even if all do
                    # With these checks, Envoy does not ask nodes that are starting or stopping. Without them, requests go to a
                    # stopped node until DNS no longer lists it, and each costs a refused connection and a retry.
                    health_checks:
                      - grpc_health_check: {service_name: ratelimit}
                        interval: 2s
                        timeout: 3s
                        no_traffic_interval: 2s
                        unhealthy_threshold: 1
                        healthy_threshold: 1
                    load_assignment:
                      cluster_name: starling-nodes
                      endpoints:
                        - lb_endpoints:
                            - endpoint:
                                address: {socket_address: {address: "$(STARLING_NODES)", port_value: 8081}}
          args: [--config-path, /etc/envoy/envoy.yaml, --disable-hot-restart]
          env:
            - {name: STARLING_NODES, value: starling-nodes}
          ports:
            - {name: gateway, containerPort: 8000}
          readinessProbe:  # not by HTTP: such requests are counted and forwarded to the app
            tcpSocket: {port: gateway}
            periodSeconds: 2
          livenessProbe:
            tcpSocket: {port: gateway}
            periodSeconds: 10
          lifecycle:
            preStop:
              sleep: {seconds: 10}  # Envoy exits immediately on SIGTERM, so wait until load balancers no longer use this pod
          resources:
            requests: {cpu: 100m, memory: 64Mi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: envoy, mountPath: /etc/envoy, readOnly: true}
      volumes:
        - name: envoy
          configMap: {name: gateway-envoy}
