# The manual is docs/operations/kubernetes.md.
#
# server, init, agent, s3, console, csi.controller and csi.node each also take these settings for their pods: nodeSelector, tolerations,
# affinity, topologySpreadConstraints, priorityClassName, podLabels and podAnnotations.

nameOverride: ''            # replaces "daos" in names and labels
fullnameOverride: ''        # replaces the prefix of all names

image:
  repository: daos          # built from packaging/image/Containerfile; there is no public image
  tag: ''                   # default: the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []           # names of Secrets

# An existing Secret with the files of "daos_server cert generate".
certificatesSecret: daos-certs

server:
  replicas: 3
  # These five are fixed at installation.
  managementReplicas: 3     # an odd number: the first servers replicate the management service
  targets: 2                # I/O threads of each server
  encryptData: false        # TLS between engines and their clients
  faultDomainLabel: ''      # a node label, such as topology.kubernetes.io/zone: servers and replicas are spread over its values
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

# The Job that formats new servers and creates the pools.
init: {}

# Created if they do not exist. The chart never changes or destroys a pool.
pools:
  - label: tank
    size: 80%
    properties: ''          # as for "dmg pool create --properties"
    acl: []                 # replaces the default, which admits only the user "daos"; for example ['A::OWNER@:rw', 'A::1000@:rc']

# Serves the applications of each node through a socket in hostPath.
agent:
  enabled: true
  hostPath: /var/run/daos_agent
  resources:
    requests: {cpu: 50m, memory: 128Mi}
    limits: {memory: 256Mi}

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

# PersistentVolumes; see docs/operations/volumes.md.
csi:
  enabled: true
  driverName: csi.daos.io   # each release in a cluster needs its own
  kubeletDirectory: /var/lib/kubelet
  snapshots: auto           # true, false, or auto: if the cluster has the VolumeSnapshot API
  storageClass:
    enabled: true
    name: ''                # default: the prefix of all names
    isDefault: false
    reclaimPolicy: Delete
    mountOptions: []
    parameters: {}          # pool (default: the first of "pools"), properties, objectClass, fileClass, directoryClass, hints, chunkSize
  controller:
    resources:
      requests: {cpu: 50m, memory: 256Mi}
      limits: {memory: 1Gi}
  # The node plugin and the mounter. The mounter's priorityClassName is system-node-critical unless you set one.
  node:
    resources:
      requests: {cpu: 10m, memory: 64Mi}
      limits: {memory: 256Mi}
    # Pods that tolerate a taint need their volumes there, and evicting the mounter would end every mount.
    tolerations: [{operator: Exists}]
    updateMounter: false    # true: an upgrade also changes the mounter's pod template; see docs/operations/volumes.md
    # Of all dfuse processes of a node. There is no limit, because exceeding it would end every mount.
    mounterResources:
      requests: {cpu: 100m, memory: 256Mi}
  sidecars:
    provisioner: registry.k8s.io/sig-storage/csi-provisioner:v6.3.0
    resizer: registry.k8s.io/sig-storage/csi-resizer:v2.2.0
    snapshotter: registry.k8s.io/sig-storage/csi-snapshotter:v8.4.0
    registrar: registry.k8s.io/sig-storage/csi-node-driver-registrar:v2.17.0
    resources:
      requests: {cpu: 10m, memory: 32Mi}

# Two pods that append to files in one volume, under the Restricted Pod Security Standard.
example:
  enabled: false
  namespace: ''             # an existing one; default: that of the release
  size: 1Gi

# Admits connections to the release's pods only from each other, and from these lists of NetworkPolicy peers.
networkPolicy:
  enabled: false
  clients: []               # applications that use the node's agent; volumes need no entry
  s3: []
  console: []
  metrics: []               # Prometheus

# A ServiceMonitor and the alert rules, for the Prometheus Operator.
monitoring:
  enabled: false
  labels: {}                # those by which your Prometheus selects them
  interval: 30s
