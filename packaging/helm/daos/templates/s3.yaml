{{- $s3 := .Values.s3 }}
{{- if $s3.enabled }}
{{- $component := list . "s3" }}
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "daos.metadata" $component | nindent 2 }}
spec:
  replicas: {{ $s3.replicas }}
  selector:
    matchLabels: {{- include "daos.selector" $component | nindent 6 }}
  template:
    {{- include "daos.pod" (dict "root" . "component" "s3" "values" $s3) | nindent 4 }}
      # The agent closes the gateway's pool handle if it crashes.
      shareProcessNamespace: true
      terminationGracePeriodSeconds: 40
      initContainers:
        - restartPolicy: Always
          {{- include "daos.agentContainer" . | nindent 10 }}
      containers:
        - name: s3
          {{- include "daos.container" . | nindent 10 }}
          command:
            - daos_s3
            - {{ print "--pool=" $s3.pool | quote }}
            - --listen=0.0.0.0:9000
            - --metrics=0.0.0.0:9193
            {{- if $s3.tlsSecret }}
            - --tls-cert=/etc/tls/tls.crt
            - --tls-key=/etc/tls/tls.key
            {{- end }}
          ports:
            - {name: s3, containerPort: 9000}
            - {name: metrics, containerPort: 9193}
          readinessProbe:
            httpGet: {path: /_health, port: s3, scheme: {{ if $s3.tlsSecret }}HTTPS{{ else }}HTTP{{ end }}}
            timeoutSeconds: 5
          resources: {{- toYaml $s3.resources | nindent 12 }}
          volumeMounts:
            {{- include "daos.clientMounts" . | nindent 12 }}
            {{- if $s3.tlsSecret }}
            - {name: tls, mountPath: /etc/tls, readOnly: true}
            {{- end }}
      volumes:
        {{- include "daos.clientVolumes" . | nindent 8 }}
        {{- with $s3.tlsSecret }}
        - {name: tls, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
        {{- end }}
---
apiVersion: v1
kind: Service
metadata: {{- include "daos.metadata" $component | nindent 2 }}
spec:
  selector: {{- include "daos.selector" $component | nindent 4 }}
  ports:
    - {name: s3, port: 9000}
    {{- if .Values.monitoring.enabled }}
    - {name: metrics, port: 9193}
    {{- end }}
{{- end }}
