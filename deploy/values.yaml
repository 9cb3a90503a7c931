# Values for Consul's Helm chart with mobius as its server; see docs/operate/kubernetes.md.
global:
  name: consul
  # Where you have pushed the image of "npm run image".
  image: mobius:1.1.0
  tls:
    enabled: true
  acls:
    manageSystemACLs: true

server:
  replicas: 3
  # One of three servers with three proxies peaked at 133 MiB. Raise the limit for many pods.
  # A limit on CPU time would delay heartbeats, so there is none.
  resources:
    requests:
      memory: 256Mi
      cpu: 250m
    limits:
      memory: 1Gi
      cpu: null
