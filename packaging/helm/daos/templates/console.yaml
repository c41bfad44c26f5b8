{{- $console := .Values.console }}
{{- if $console.enabled }}
{{- $component := list . "console" }}
{{- $name := printf "%s-console" (include "daos.name" .) }}
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "daos.metadata" $component | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "daos.selector" $component | nindent 6 }}
  template:
    {{- /* The console reads its list of servers once. */}}
    {{- $annotations := dict "daos/servers" (toString .Values.server.replicas) }}
    {{- include "daos.pod" (dict "root" . "component" "console" "values" $console "annotations" $annotations) | nindent 4 }}
      containers:
        - name: console
          {{- include "daos.container" . | nindent 10 }}
          command:
            - dmg
            - console
            {{- if $console.tlsSecret }}
            - --listen=0.0.0.0:9190
            - --tls-cert=/etc/tls/tls.crt
            - --tls-key=/etc/tls/tls.key
            - --allow-host={{ $name }}.{{ .Release.Namespace }}.svc
            {{- else }}
            - --listen=127.0.0.1:9190
            {{- end }}
            {{- range $console.allowHosts }}
            - {{ print "--allow-host=" . | quote }}
            {{- end }}
            {{- if $console.tokenSecret }}
            - --token-file=/etc/console/token
            {{- end }}
          ports:
            - {name: console, containerPort: 9190}
          {{- if $console.tlsSecret }}
          readinessProbe:
            tcpSocket: {port: console}
          {{- end }}
          resources: {{- toYaml $console.resources | nindent 12 }}
          volumeMounts:
            - {name: admin-config, mountPath: /etc/daos, readOnly: true}
            {{- if $console.tlsSecret }}
            - {name: tls, mountPath: /etc/tls, readOnly: true}
            {{- end }}
            {{- if $console.tokenSecret }}
            - {name: token, mountPath: /etc/console, readOnly: true}
            {{- end }}
      volumes:
        {{- include "daos.configVolume" (list . "admin") | nindent 8 }}
        {{- with $console.tlsSecret }}
        - {name: tls, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
        {{- end }}
        {{- with $console.tokenSecret }}
        - {name: token, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
        {{- end }}
{{- if $console.tlsSecret }}
---
apiVersion: v1
kind: Service
metadata: {{- include "daos.metadata" $component | nindent 2 }}
spec:
  selector: {{- include "daos.selector" $component | nindent 4 }}
  ports:
    - {name: https, port: 9190}
{{- end }}
{{- end }}
