{{- $server := .Values.server }}
{{- $component := list . "server" }}
{{- if gt (int $server.managementReplicas) (int $server.replicas) }}
{{- fail (printf "server.managementReplicas (%v) exceeds server.replicas (%v): lower it to an odd number" $server.managementReplicas $server.replicas) }}
{{- end }}
apiVersion: v1
kind: Service
metadata: {{- include "daos.metadata" $component | nindent 2 }}
spec:
  clusterIP: None
  # Servers become ready by finding each other.
  publishNotReadyAddresses: true
  selector: {{- include "daos.selector" $component | nindent 4 }}
  ports:
    - {name: control, port: 10001}
    - {name: metrics, port: 9191}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "daos.metadata" $component | nindent 2 }}
spec:
  # No server is ready while a pool is degraded, so this also holds evictions back until a rebuild has finished.
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "daos.selector" $component | nindent 6 }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "daos.metadata" $component | nindent 2 }}
spec:
  serviceName: {{ include "daos.name" . }}-server
  replicas: {{ $server.replicas }}
  # No server is ready without the others. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  selector:
    matchLabels: {{- include "daos.selector" $component | nindent 6 }}
  template:
    metadata:
      labels: {{- include "daos.selector" $component | nindent 8 }}
      annotations:
        checksum/config: {{ include "daos.serverConfig" . | sha256sum }}
    spec:
      {{- include "daos.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: 60
      nodeSelector: {{- toYaml $server.nodeSelector | nindent 8 }}
      tolerations: {{- toYaml $server.tolerations | nindent 8 }}
      affinity:
        podAntiAffinity:
          {{- $term := dict "topologyKey" $server.topologyKey "labelSelector" (dict "matchLabels" (include "daos.selector" $component | fromYaml)) }}
          {{- if eq $server.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $term }}]
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ toJson $term }}}]
          {{- end }}
      containers:
        - name: server
          {{- include "daos.container" . | nindent 10 }}
          # Without --auto-format: a server cannot tell a new volume from the replacement of a lost one. The Job formats.
          command: [daos_server, start, --host-name=$(POD_NAME)]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          ports:
            - {name: control, containerPort: 10001}
            - {name: metrics, containerPort: 9191}
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            timeoutSeconds: 10
            failureThreshold: 12
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 5
            timeoutSeconds: 10
            failureThreshold: 1
          resources: {{- toYaml $server.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/daos}
            - {name: server-config, mountPath: /etc/daos, readOnly: true}
            - {name: sockets, mountPath: /var/run/daos_server}
            - {name: tmp, mountPath: /tmp}
      volumes:
        {{- include "daos.configVolume" $component | nindent 8 }}
        - {name: sockets, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata:
        name: data
        # The stored data depends on both. Claim templates are immutable, so the API server refuses an upgrade that changes them.
        annotations:
          daos/targets: {{ quote $server.targets }}
          daos/management-replicas: {{ quote $server.managementReplicas }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $server.volume.storageClassName }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote $server.volume.size }}}
