{{/* The prefix of all names. It leaves room for a suffix, a pod's ordinal and a revision hash in 63 characters. */}}
{{- define "daos.name" -}}
{{- $name := ternary .Release.Name (printf "%s-daos" .Release.Name) (contains "daos" .Release.Name) -}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,39}$" $name) -}}
{{- fail (printf "%s cannot prefix host names: choose a release name of up to 35 letters, digits and hyphens that begins with a letter" $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{/* Arguments: the root context and a component. */}}
{{- define "daos.selector" -}}
app.kubernetes.io/name: daos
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

{{/* What all pods have in common. 10001 is the user "daos" of the image. */}}
{{- define "daos.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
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
Arguments: the root context and the role: server, agent or admin.
*/}}
{{- define "daos.configVolume" -}}
{{- $root := index . 0 -}}
{{- $role := index . 1 -}}
- name: {{ $role }}-config
  projected:
    defaultMode: 0440
    sources:
      - configMap: {name: {{ include "daos.name" $root }}-{{ $role }}}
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
