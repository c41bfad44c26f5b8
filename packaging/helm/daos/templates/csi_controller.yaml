{{- define "daos.controllerRules" -}}
- {apiGroups: [''], resources: [persistentvolumes], verbs: [get, list, watch, create, patch, delete]}
- {apiGroups: [''], resources: [persistentvolumeclaims], verbs: [get, list, watch, update]}
- {apiGroups: [''], resources: [persistentvolumeclaims/status], verbs: [patch]}
- {apiGroups: [''], resources: [events], verbs: [list, watch, create, update, patch]}
- {apiGroups: [storage.k8s.io], resources: [storageclasses, volumeattributesclasses], verbs: [get, list, watch]}
- {apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshotclasses], verbs: [get, list, watch]}
- {apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshots, volumesnapshotcontents], verbs: [get, list, watch, update, patch]}
- {apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshotcontents/status], verbs: [update, patch]}
{{- end -}}

{{- $csi := .Values.csi }}
{{- if $csi.enabled }}
{{- $component := list . "csi-controller" }}
{{- $hasSnapshots := ternary (.Capabilities.APIVersions.Has "snapshot.storage.k8s.io/v1") $csi.snapshots (kindIs "string" $csi.snapshots) }}
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: {{ quote $csi.driverName }}
  labels: {{- include "daos.selector" $component | nindent 4 }}
spec:
  attachRequired: false
  fsGroupPolicy: File
{{- with include "daos.volumePool" . }}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: {{ include "daos.storageClass" $ | quote }}
  labels: {{- include "daos.selector" $component | nindent 4 }}
  annotations:
    storageclass.kubernetes.io/is-default-class: {{ quote $csi.storageClass.isDefault }}
provisioner: {{ quote $csi.driverName }}
parameters: {{- merge (dict "pool" .) $csi.storageClass.parameters | toYaml | nindent 2 }}
mountOptions: {{ toJson $csi.storageClass.mountOptions }}
reclaimPolicy: {{ $csi.storageClass.reclaimPolicy }}
allowVolumeExpansion: true
{{- end }}
{{- if $hasSnapshots }}
---
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata:
  name: {{ include "daos.storageClass" . | quote }}
  labels: {{- include "daos.selector" $component | nindent 4 }}
driver: {{ quote $csi.driverName }}
deletionPolicy: {{ $csi.storageClass.reclaimPolicy }}
{{- end }}
---
{{ include "daos.account" (list . "csi-controller" (include "daos.controllerRules" .)) }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "daos.metadata" $component | nindent 2 }}
spec:
  # The controller orders the calls for a volume in its own process. Mounted volumes do not need it.
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {{- include "daos.selector" $component | nindent 6 }}
  template:
    {{- include "daos.pod" (dict "root" . "component" "csi-controller" "values" $csi.controller "hasAccount" true) | nindent 4 }}
      shareProcessNamespace: true
      initContainers:
        - restartPolicy: Always
          {{- include "daos.agentContainer" . | nindent 10 }}
      containers:
        - name: controller
          {{- include "daos.container" . | nindent 10 }}
          command: [daos_csi, controller, --endpoint=/csi/csi.sock, --driver-name={{ $csi.driverName }}]
          resources: {{- toYaml $csi.controller.resources | nindent 12 }}
          volumeMounts:
            {{- include "daos.clientMounts" . | nindent 12 }}
            - {name: socket, mountPath: /csi}
        {{- range $name := ternary (list "provisioner" "resizer" "snapshotter") (list "provisioner" "resizer") $hasSnapshots }}
        - name: {{ $name }}
          image: {{ get $csi.sidecars $name | quote }}
          args:
            - --csi-address=/csi/csi.sock
            # A copy that takes longer goes on, and a later call finds it.
            - --timeout=2m
            - --retry-interval-max=30s
            {{- if eq $name "resizer" }}
            - --handle-volume-inuse-error=false
            {{- end }}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          resources: {{- toYaml $csi.sidecars.resources | nindent 12 }}
          volumeMounts:
            - {name: socket, mountPath: /csi}
        {{- end }}
      volumes:
        {{- include "daos.clientVolumes" . | nindent 8 }}
        - {name: socket, emptyDir: {}}
{{- end }}
