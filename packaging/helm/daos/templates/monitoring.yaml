{{- $monitoring := .Values.monitoring }}
{{- if $monitoring.enabled }}
{{- /* The alert rules expect the job "daos" for servers. */}}
{{- range $component, $job := merge (dict "server" "daos") (ternary (dict "s3" "daos_s3") dict .Values.s3.enabled) }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{- include "daos.metadata" (list $ $component) | fromYaml | merge (dict "labels" (deepCopy $monitoring.labels)) | toYaml | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "daos.selector" (list $ $component) | nindent 6 }}
  endpoints:
    - port: metrics
      interval: {{ $monitoring.interval }}
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ $job }}}
        # A pod that is replaced keeps its name, and gets another address.
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{- include "daos.metadata" (list . "server") | fromYaml | merge (dict "labels" (deepCopy $monitoring.labels)) | toYaml | nindent 2 }}
spec: {{- .Files.Get "files/daos_alerts.yml" | nindent 2 }}
{{- end }}
