apiVersion: v1
kind: ConfigMap
metadata: {{- include "daos.metadata" (list . "server") | nindent 2 }}
data:
  daos_server.yml: | {{- include "daos.serverConfig" . | nindent 4 }}
---
apiVersion: v1
kind: ConfigMap
metadata: {{- include "daos.metadata" (list . "agent") | nindent 2 }}
data:
  daos_agent.yml: |
    access_points: {{- include "daos.hosts" (list . .Values.server.managementReplicas) | indent 4 | trimPrefix "    " }}
    # Applications outlive an update of their agent.
    disable_auto_evict: true
---
apiVersion: v1
kind: ConfigMap
metadata: {{- include "daos.metadata" (list . "admin") | nindent 2 }}
data:
  daos_control.yml: |
    hostlist: {{- include "daos.hosts" (list . .Values.server.replicas) | indent 4 | trimPrefix "    " }}
  {{- range $index, $pool := .Values.pools }}
  {{- with $pool.acl }}
  pool-{{ $index }}.acl: | {{- join "\n" . | nindent 4 }}
    {{- if and $.Values.csi.enabled (not (contains "GROUP@:" (join "\n" .))) }}
    # The CSI driver mounts volumes as root, in the group of the pool's owner.
    A:G:GROUP@:r
    {{- end }}
  {{- end }}
  {{- end }}
