{{- if .Values.agent.enabled }}
{{- $component := list . "agent" }}
apiVersion: apps/v1
kind: DaemonSet
metadata: {{- include "daos.metadata" $component | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "daos.selector" $component | nindent 6 }}
  template:
    {{- include "daos.pod" (dict "root" . "component" "agent" "values" .Values.agent) | nindent 4 }}
      # The agent closes the pool handles of a process that exits, and has to see it for that.
      hostPID: true
      initContainers:
        # The kubelet creates the directory for root, and fsGroup does not apply to a hostPath.
        - name: own-directory
          {{- include "daos.image" . | nindent 10 }}
          command: [chown, '10001:10001', /var/run/daos_agent]
          securityContext:
            runAsNonRoot: false
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL], add: [CHOWN]}
          resources: {{- toYaml .Values.agent.resources | nindent 12 }}
          volumeMounts:
            - {name: agent-socket, mountPath: /var/run/daos_agent}
      containers:
        - {{ include "daos.agentContainer" . | indent 10 | trim }}
      volumes:
        {{- include "daos.configVolume" $component | nindent 8 }}
        - name: agent-socket
          hostPath: {path: {{ quote .Values.agent.hostPath }}, type: DirectoryOrCreate}
{{- end }}
