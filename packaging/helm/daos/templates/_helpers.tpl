{{/* The prefix of all names. It leaves room for a suffix, a pod's ordinal and a revision hash in 63 characters. */}}
{{- define "daos.name" -}}
{{- $chart := .Values.nameOverride | default "daos" -}}
{{- $name := .Values.fullnameOverride | default (ternary .Release.Name (printf "%s-%s" .Release.Name $chart) (contains $chart .Release.Name)) -}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,39}$" $name) -}}
{{- fail (printf "%s cannot prefix host names: choose a release name of up to 35 letters, digits and hyphens that begins with a letter, or set fullnameOverride" $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{/* Arguments: the root context and a component. */}}
{{- define "daos.selector" -}}
app.kubernetes.io/name: {{ (index . 0).Values.nameOverride | default "daos" | quote }}
app.kubernetes.io/instance: {{ (index . 0).Release.Name | quote }}
app.kubernetes.io/component: {{ index . 1 }}
{{- end -}}

{{/* The name and labels of a component's object. Arguments as for daos.selector. */}}
{{- define "daos.metadata" -}}
name: {{ include "daos.name" (index . 0) }}-{{ index . 1 }}
labels:
  {{- include "daos.selector" . | nindent 2 }}
{{- end -}}

{{/* The DNS names of the first servers, as a list. Arguments: the root context and their number. */}}
{{- define "daos.hosts" -}}
{{- $root := index . 0 -}}
{{- $service := printf "%s-server" (include "daos.name" $root) -}}
{{- range until (int (index . 1)) }}
  - {{ $service }}-{{ . }}.{{ $service }}.{{ $root.Release.Namespace }}.svc
{{- end -}}
{{- end -}}

{{/* As daos.metadata, for an object without a namespace. */}}
{{- define "daos.clusterMetadata" -}}
name: {{ (index . 0).Release.Namespace }}-{{ include "daos.name" (index . 0) }}-{{ index . 1 }}
labels:
  {{- include "daos.selector" . | nindent 2 }}
{{- end -}}

{{/*
The metadata of a pod template, and what the specifications of all pods have in common. 10001 is the user "daos" of the image.
Arguments by name: root; component; values, those of the component; and optionally annotations, affinity (in place of the user's), spread
(further constraints) and hasAccount (it runs as the component's service account).
*/}}
{{- define "daos.pod" -}}
{{- $selector := include "daos.selector" (list .root .component) | fromYaml -}}
metadata:
  labels: {{- merge $selector (.values.podLabels | default dict) | toYaml | nindent 4 }}
  {{- with merge (.annotations | default dict) (.values.podAnnotations | default dict) }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- if .hasAccount }}
  serviceAccountName: {{ include "daos.name" .root }}-{{ .component }}
  {{- else }}
  automountServiceAccountToken: false
  {{- end }}
  enableServiceLinks: false
  securityContext:
    runAsNonRoot: true
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: {type: RuntimeDefault}
  {{- with .root.Values.image.pullSecrets }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ quote . }}
    {{- end }}
  {{- end }}
  {{- with pick .values "nodeSelector" "tolerations" "priorityClassName" }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
  {{- with .affinity | default .values.affinity }}
  affinity: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with concat (.spread | default list) (.values.topologySpreadConstraints | default list) }}
  topologySpreadConstraints: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end -}}

{{/* A service account with permissions in the whole cluster. Arguments: the root context, a component and the rules. */}}
{{- define "daos.account" -}}
{{- $root := index . 0 -}}
{{- $name := printf "%s-%s" (include "daos.name" $root) (index . 1) -}}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "daos.metadata" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {{- include "daos.clusterMetadata" . | nindent 2 }}
rules: {{- index . 2 | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {{- include "daos.clusterMetadata" . | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $root.Release.Namespace }}-{{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote $root.Release.Namespace }}}
{{- end -}}

{{- define "daos.image" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- end -}}

{{/* What all unprivileged containers have in common. */}}
{{- define "daos.container" -}}
{{ include "daos.image" . }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end -}}

{{/*
The volume for /etc/daos, where the programs find their configuration and certificates by default. Each role gets only its own key.
Arguments: the root context and the role: server, agent, admin or client.
*/}}
{{- define "daos.configVolume" -}}
{{- $root := index . 0 -}}
{{- $role := index . 1 -}}
- name: {{ $role }}-config
  projected:
    defaultMode: 0440
    sources:
      {{- if ne $role "client" }}
      - configMap: {name: {{ include "daos.name" $root }}-{{ $role }}}
      {{- end }}
      - secret:
          name: {{ quote $root.Values.certificatesSecret }}
          items:
            - {key: daosCA.crt, path: certs/daosCA.crt}
            - {key: {{ $role }}.crt, path: certs/{{ $role }}.crt}
            - {key: {{ $role }}.key, path: certs/{{ $role }}.key}
            {{- if eq $role "server" }}
            - {key: agent.crt, path: certs/clients/agent.crt}
            {{- end }}
{{- end -}}

{{- define "daos.serverConfig" -}}
mgmt_svc_replicas: {{- include "daos.hosts" (list . .Values.server.managementReplicas) }}
provider: ofi+tcp
control_iface: eth0
telemetry_port: 9191
{{- if .Values.server.encryptData }}
transport_config: {secure_fabric: true}
{{- end }}
engines:
  - targets: {{ .Values.server.targets }}
    fabric_iface: eth0
    fabric_iface_port: 31416
    env_vars: {{ toJson .Values.server.engineEnv }}
    storage:
      - {class: file, scm_mount: /var/lib/daos/metadata, scm_size: {{ .Values.server.metadataGiB }}}
      - {class: file, bdev_list: [/var/lib/daos/data], bdev_size: {{ .Values.server.dataGiB }}}
{{- end -}}

{{- define "daos.agentContainer" -}}
name: agent
{{ include "daos.container" . }}
command: [daos_agent, start]
startupProbe:
  exec: {command: [test, -S, /var/run/daos_agent/daos_agent.sock]}
  periodSeconds: 1
  failureThreshold: 60
resources: {{- toYaml .Values.agent.resources | nindent 2 }}
volumeMounts:
  - {name: agent-config, mountPath: /etc/daos, readOnly: true}
  - {name: agent-socket, mountPath: /var/run/daos_agent}
{{- end -}}

{{/* The volumes of a pod that has an agent of its own, and so needs no hostPath to reach the system. */}}
{{- define "daos.clientVolumes" -}}
{{ include "daos.configVolume" (list . "agent") }}
- {name: agent-socket, emptyDir: {}}
{{- if .Values.server.encryptData }}
{{ include "daos.configVolume" (list . "client") }}
{{- end }}
{{- end -}}

{{- define "daos.clientMounts" -}}
- {name: agent-socket, mountPath: /var/run/daos_agent}
{{- if .Values.server.encryptData }}
- {name: client-config, mountPath: /etc/daos, readOnly: true}
{{- end }}
{{- end -}}

{{/* The pool of the StorageClass; empty when there is none. */}}
{{- define "daos.volumePool" -}}
{{- if and .Values.csi.enabled .Values.csi.storageClass.enabled -}}
{{- .Values.csi.storageClass.parameters.pool | default (get (first .Values.pools | default dict) "label") -}}
{{- end -}}
{{- end -}}

{{- define "daos.storageClass" -}}
{{- .Values.csi.storageClass.name | default (include "daos.name" .) -}}
{{- end -}}
