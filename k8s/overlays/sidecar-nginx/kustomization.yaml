# An API gateway (nginx) and a Starling node in each pod. nginx asks over a Unix socket. The nodes find each other through the
# headless Service rate-limit-discovery; they use the variable names of Azure API Management's self-hosted gateway. Does not need
# the base. Needs Kubernetes 1.30 or later, for sidecar containers and the preStop sleep.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - serviceaccount.yaml
  - deployment.yaml
  - services.yaml
  - poddisruptionbudget.yaml
  - networkpolicy.yaml
  - names.yaml
configurations:
  - name-references.yaml
images:
  - name: starling
    newTag: 0.13.0
  - name: nginx
    newTag: "1.30"
labels:
  - pairs:
      app.kubernetes.io/name: starling
      app.kubernetes.io/instance: gateway
      app.kubernetes.io/component: gateway
      app.kubernetes.io/part-of: starling
      app.kubernetes.io/version: 0.13.0
      app.kubernetes.io/managed-by: kustomize
    includeTemplates: true
configMapGenerator:
  # nginx reads its files only at start. A change gives the ConfigMap a new hash in its name, which restarts the pods.
  - name: gateway-nginx
    files:
      - nginx/nginx.conf
      - nginx/site.conf
      - nginx/check.conf
      - nginx/limit.conf
      - nginx/fail-open.conf
  # Running nodes load changed rules, so this name has no hash.
  - name: gateway-rules
    files:
      - rules.yaml
    options:
      disableNameSuffixHash: true
