# The manual is docs/operations/kubernetes.md.

image:
  repository: daos          # built from packaging/image/Containerfile; there is no public image
  tag: ''                   # default: the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []           # names of Secrets

# An existing Secret with the files of "daos_server cert generate".
certificatesSecret: daos-certs

server:
  replicas: 3
  # These three are fixed at installation.
  managementReplicas: 3     # an odd number: the first servers replicate the management service
  targets: 2                # I/O threads of each server
  volume:
    size: 50Gi
    storageClassName: ''    # default: the cluster's default class
  # Capacity of the two tiers. Both must fit into the volume.
  metadataGiB: 4
  dataGiB: 40
  # "preferred" lets servers share a node, whose loss then takes several copies at once: only for tests.
  antiAffinity: required
  topologyKey: kubernetes.io/hostname
  engineEnv: []             # KEY=VALUE
  resources:
    requests: {cpu: 2, memory: 4Gi}
    limits: {memory: 4Gi}
  nodeSelector: {}
  tolerations: []

# Created if they do not exist. The chart never changes or destroys a pool.
pools:
  - label: tank
    size: 80%
    properties: ''          # as for "dmg pool create --properties"
    acl: []                 # replaces the default, which admits only the user "daos"; for example ['A::OWNER@:rw', 'A::1000@:rw']

# Serves the applications of each node through a socket in hostPath.
agent:
  enabled: true
  hostPath: /var/run/daos_agent
  resources:
    requests: {cpu: 50m, memory: 128Mi}
    limits: {memory: 256Mi}
  nodeSelector: {}
  tolerations: []

s3:
  enabled: true
  replicas: 1
  pool: tank
  tlsSecret: ''             # a Secret of type kubernetes.io/tls; default: plain HTTP
  resources:
    requests: {cpu: 500m, memory: 1Gi}
    limits: {memory: 1Gi}

# Its pod has the administrator's certificate, so it is also the place to run dmg.
console:
  enabled: true
  tlsSecret: ''             # adds a Service; without it, use "kubectl port-forward"
  tokenSecret: ''           # a Secret with the key "token"; default: a random token in the pod's log
  allowHosts: []            # further names by which browsers reach the Service
  resources:
    requests: {cpu: 50m, memory: 256Mi}
    limits: {memory: 512Mi}
