{{- /* Mounts propagate to the host only from a privileged container. */}}
{{- define "daos.privilegedContainer" -}}
{{ include "daos.image" . }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext: {privileged: true, runAsNonRoot: false, runAsUser: 0, readOnlyRootFilesystem: true}
{{- end -}}

{{- $csi := .Values.csi }}
{{- if $csi.enabled }}
{{- $kubelet := $csi.kubeletDirectory }}
{{- $sockets := printf "%s/plugins/%s" $kubelet $csi.driverName }}
{{- $staging := printf "%s/plugins/kubernetes.io/csi" $kubelet }}
{{- $component := list . "csi-node" }}
apiVersion: apps/v1
kind: DaemonSet
metadata: {{- include "daos.metadata" $component | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "daos.selector" $component | nindent 6 }}
  template:
    {{- include "daos.pod" (dict "root" . "component" "csi-node" "values" $csi.node) | nindent 4 }}
      containers:
        - name: plugin
          {{- include "daos.privilegedContainer" . | nindent 10 }}
          command:
            - daos_csi
            - node
            - --endpoint=/csi/csi.sock
            - --mounter=/csi/mounter.sock
            - --node-id=$(NODE_NAME)
            - --driver-name={{ $csi.driverName }}
          env:
            - name: NODE_NAME
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
          resources: {{- toYaml $csi.node.resources | nindent 12 }}
          volumeMounts:
            - {name: sockets, mountPath: /csi}
            - {name: staging, mountPath: {{ quote $staging }}, mountPropagation: Bidirectional}
            - {name: pods, mountPath: {{ print $kubelet "/pods" | quote }}, mountPropagation: Bidirectional}
            - {name: tmp, mountPath: /tmp}
        - name: registrar
          image: {{ quote $csi.sidecars.registrar }}
          args: [--csi-address=/csi/csi.sock, {{ printf "--kubelet-registration-path=%s/csi.sock" $sockets | quote }}]
          securityContext:
            runAsNonRoot: false
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources: {{- toYaml $csi.sidecars.resources | nindent 12 }}
          volumeMounts:
            - {name: sockets, mountPath: /csi}
            - {name: registration, mountPath: /registration}
      volumes:
        - {name: sockets, hostPath: {path: {{ quote $sockets }}, type: DirectoryOrCreate}}
        - {name: staging, hostPath: {path: {{ quote $staging }}, type: DirectoryOrCreate}}
        - {name: pods, hostPath: {path: {{ print $kubelet "/pods" | quote }}, type: Directory}}
        - {name: registration, hostPath: {path: {{ print $kubelet "/plugins_registry" | quote }}, type: Directory}}
        - {name: tmp, emptyDir: {}}
---
{{- $component = list . "csi-mounter" }}
apiVersion: apps/v1
kind: DaemonSet
metadata: {{- include "daos.metadata" $component | nindent 2 }}
spec:
  # Its pods run dfuse, so replacing one ends the mounts of its node. An administrator does that after draining the node.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {{- include "daos.selector" $component | nindent 6 }}
  template:
    {{- /* "helm upgrade --wait" waits until all pods have the template, even with OnDelete. */}}
    {{- $installed := lookup "apps/v1" "DaemonSet" .Release.Namespace (include "daos.metadata" $component | fromYaml).name }}
    {{- if and $installed (not $csi.node.updateMounter) }}
    {{- toYaml $installed.spec.template | nindent 4 }}
    {{- else }}
    {{- $values := merge (dict) $csi.node (dict "priorityClassName" "system-node-critical") }}
    {{- include "daos.pod" (dict "root" . "component" "csi-mounter" "values" $values) | nindent 4 }}
      shareProcessNamespace: true
      terminationGracePeriodSeconds: 60
      initContainers:
        - restartPolicy: Always
          {{- include "daos.agentContainer" . | nindent 10 }}
      containers:
        - name: mounter
          {{- include "daos.privilegedContainer" . | nindent 10 }}
          command: [daos_csi, mounter, --endpoint=/csi/mounter.sock]
          resources: {{- toYaml $csi.node.mounterResources | nindent 12 }}
          volumeMounts:
            {{- include "daos.clientMounts" . | nindent 12 }}
            - {name: sockets, mountPath: /csi}
            - {name: staging, mountPath: {{ quote $staging }}, mountPropagation: Bidirectional}
            - {name: tmp, mountPath: /tmp}
      volumes:
        {{- include "daos.clientVolumes" . | nindent 8 }}
        - {name: sockets, hostPath: {path: {{ quote $sockets }}, type: DirectoryOrCreate}}
        - {name: staging, hostPath: {path: {{ quote $staging }}, type: DirectoryOrCreate}}
        - {name: tmp, emptyDir: {}}
    {{- end }}
{{- end }}
