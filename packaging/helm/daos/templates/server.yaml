{{- $server := .Values.server }}
{{- $component := list . "server" }}
{{- $label := $server.faultDomainLabel }}
{{- $peers := dict "matchLabels" (include "daos.selector" $component | fromYaml) }}
{{- $term := dict "topologyKey" $server.topologyKey "labelSelector" $peers }}
{{- if eq $server.antiAffinity "preferred" }}
{{- $term = dict "weight" 100 "podAffinityTerm" $term }}
{{- end }}
{{- $affinity := deepCopy ($server.affinity | default dict) }}
{{- $key := print $server.antiAffinity "DuringSchedulingIgnoredDuringExecution" }}
{{- $terms := append (dig "podAntiAffinity" $key list $affinity) $term }}
{{- $affinity = mergeOverwrite $affinity (dict "podAntiAffinity" (dict $key $terms)) }}
{{- $spread := list }}
{{- if $label }}
{{- $spread = list (dict "topologyKey" $label "labelSelector" $peers "maxSkew" 1 "whenUnsatisfiable" "DoNotSchedule") }}
{{ include "daos.account" (list . "server" "- {apiGroups: [''], resources: [nodes], verbs: [get]}") }}
---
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
    {{- $annotations := dict "checksum/config" (include "daos.serverConfig" . | sha256sum) }}
    {{- include "daos.pod" (dict "root" . "component" "server" "values" $server "annotations" $annotations "affinity" $affinity "spread" $spread "hasAccount" $label) | nindent 4 }}
      terminationGracePeriodSeconds: 60
      {{- if $label }}
      initContainers:
        - name: fault-domain
          {{- include "daos.container" . | nindent 10 }}
          command: [daos_csi, node-label, $(NODE_NAME), {{ quote $label }}, /tmp/fault-domain]
          env:
            - name: NODE_NAME
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
          resources: {{- toYaml $server.resources | nindent 12 }}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
      {{- end }}
      containers:
        - name: server
          {{- include "daos.container" . | nindent 10 }}
          # Without --auto-format: a server cannot tell a new volume from the replacement of a lost one. The Job formats.
          {{- if $label }}
          command: [sh, -c, 'exec daos_server start --host-name=$(POD_NAME) --fault-path="/`cat /tmp/fault-domain`/$(POD_NAME)"']
          {{- else }}
          command: [daos_server, start, --host-name=$(POD_NAME)]
          {{- end }}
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
        # These cannot change one server at a time. Claim templates are immutable, so the API server refuses such an upgrade.
        annotations:
          daos/targets: {{ quote $server.targets }}
          daos/management-replicas: {{ quote $server.managementReplicas }}
          {{- with $label }}
          daos/fault-domain-label: {{ quote . }}
          {{- end }}
          {{- if $server.encryptData }}
          daos/encrypt-data: 'true'
          {{- end }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $server.volume.storageClassName }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote $server.volume.size }}}
