{{- $policy := .Values.networkPolicy }}
{{- if $policy.enabled }}
{{- $release := omit (include "daos.selector" (list . "all") | fromYaml) "app.kubernetes.io/component" }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "daos.metadata" (list . "all") | nindent 2 }}
spec:
  podSelector: {matchLabels: {{ toJson $release }}}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {matchLabels: {{ toJson $release }}}}]
    {{- /* An empty list of peers would admit everybody. */}}
    {{- range $port := list "s3" "console" "metrics" }}
    {{- with get $policy $port }}
    - from: {{ toJson . }}
      ports: [{port: {{ $port }}}]
    {{- end }}
    {{- end }}
    {{- with $policy.clients }}
    - from: {{ toJson . }}
      ports: [{port: 31416, endPort: {{ add 31417 $.Values.server.targets }}}]
    {{- end }}
{{- end }}
