{{- define "daos.dmg" -}}
{{ include "daos.container" . }}
resources:
  requests: {cpu: 50m, memory: 128Mi}
  limits: {memory: 256Mi}
volumeMounts:
  - {name: admin-config, mountPath: /etc/daos, readOnly: true}
{{- end -}}
# Not a hook: "helm install --wait" runs hooks after the servers are ready, which they are only after this Job.
apiVersion: batch/v1
kind: Job
metadata:
  # A Job is immutable. The hash serves tools that render every release as revision 1.
  name: {{ include "daos.name" . }}-init-{{ list .Release.Revision .Chart.Version .Chart.AppVersion .Values | toJson | sha256sum | trunc 8 }}
  labels: {{- include "daos.selector" (list . "init") | nindent 4 }}
spec:
  template:
    {{- include "daos.pod" (dict "root" . "component" "init" "values" .Values.init) | nindent 4 }}
      restartPolicy: Never
      initContainers:
        - name: format
          {{- include "daos.dmg" . | nindent 10 }}
          command: [dmg, system, init{{ if .Release.IsUpgrade }}, --existing{{ end }}]
        {{- range $index, $pool := .Values.pools }}
        - name: pool-{{ $index }}
          {{- include "daos.dmg" $ | nindent 10 }}
          command:
            - dmg
            - pool
            - create
            - --if-not-exists
            - {{ print "--size=" $pool.size | quote }}
            {{- with $pool.properties }}
            - {{ print "--properties=" . | quote }}
            {{- end }}
            {{- if $pool.acl }}
            - --acl-file=/etc/daos/pool-{{ $index }}.acl
            {{- end }}
            - {{ quote $pool.label }}
        {{- end }}
      containers:
        - name: report
          {{- include "daos.dmg" . | nindent 10 }}
          command: [dmg, pool, list]
      volumes: {{- include "daos.configVolume" (list . "admin") | nindent 8 }}
