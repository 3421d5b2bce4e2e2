apiVersion: apps/v1
kind: Deployment
metadata:
  name: starling
spec:
  replicas: 3
  # DNS may give out old addresses for 30 s, to new nodes and to gateways. With this pause after each pod, the last of three old pods
  # still answers when the first new one is known everywhere. With n pods, 30 / (n - 1) seconds are enough.
  minReadySeconds: 15
  selector:
    matchLabels: {app.kubernetes.io/name: starling, app.kubernetes.io/instance: starling}
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}  # a new node has all counts before an old node stops
  template:
    spec:
      serviceAccountName: starling
      automountServiceAccountToken: false
      # With service links, a Service called starling-http, -grpc or -admin would set variables such as
      # STARLING_HTTP_PORT=tcp://..., which the node reads as its own settings.
      enableServiceLinks: false
      # Must be longer than preStop (5 s) plus --drain-timeout (10 s by default). If you raise STARLING_DRAIN_TIMEOUT, raise this
      # too. Without a key, the last pod may also wait for a DNS cache of 30 s, to hand its counts to a new pod.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: starling, app.kubernetes.io/instance: starling}
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: starling, app.kubernetes.io/instance: starling}
      containers:
        - name: starling
          image: starling
          # Without a shell: dash drops environment variables with dots in their names.
          command: [/usr/bin/starling, node]
          env:
            - {name: neighborhood.host, value: starling-peers}
            - {name: STARLING_CONFIG, value: /etc/starling}
            - name: STARLING_NODE_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: STARLING_UNLISTED_TIMEOUT, value: 45s}  # a node that finds nobody waits until a DNS cache of 30 s has expired
          ports:
            - {name: http, containerPort: 8080}
            - {name: grpc, containerPort: 8081}
            - {name: admin, containerPort: 9090}
            - {name: rate-limit-dc, containerPort: 4290, protocol: UDP}
            - {name: dc-heartbeat, containerPort: 4291, protocol: UDP}
          startupProbe:  # allows for --unlisted-timeout, and then for ten million counters to arrive
            httpGet: {path: /readyz, port: admin}
            periodSeconds: 1
            failureThreshold: 600
          readinessProbe:
            httpGet: {path: /readyz, port: admin}
            periodSeconds: 2
            timeoutSeconds: 2
          livenessProbe:  # checks only the event loop, not the peers: otherwise a partition would restart all nodes
            httpGet: {path: /livez, port: admin}
            periodSeconds: 10
            timeoutSeconds: 5
          lifecycle:
            preStop:
              sleep: {seconds: 5}  # delays SIGTERM until gateways no longer use this pod. Needs Kubernetes 1.30 or later
          # A node needs about 110 MiB with a million counters of three nodes (docs/benchmarks.md). The memory limit is enough for more
          # nodes; raise it only with --max-counters. There is no CPU limit, because throttling delays answers to gateways.
          resources:
            requests: {cpu: 100m, memory: 256Mi}
            limits: {memory: 768Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: rules, mountPath: /etc/starling, readOnly: true}  # mount the folder: files mounted by subPath are never updated
      volumes:
        - name: rules
          configMap: {name: starling-rules}
