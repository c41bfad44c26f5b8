{{- if .Values.example.enabled }}
{{- $name := printf "%s-example" (include "daos.name" .) }}
{{- $namespace := .Values.example.namespace | default .Release.Namespace }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: {{ $name }}, namespace: {{ quote $namespace }}}
spec:
  storageClassName: {{ include "daos.storageClass" . | quote }}
  accessModes: [ReadWriteMany]
  resources:
    requests: {storage: {{ quote .Values.example.size }}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ $name }}, namespace: {{ quote $namespace }}}
spec:
  replicas: 2
  selector:
    matchLabels: {app: {{ $name }}}
  template:
    metadata:
      labels: {app: {{ $name }}}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 2000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {app: {{ $name }}}
      containers:
        - name: writer
          {{- include "daos.container" . | nindent 10 }}
          command: [sh, -c, 'trap exit TERM; while sleep 1; do date >> "/data/`hostname`.log"; done']
          resources:
            requests: {cpu: 10m, memory: 16Mi}
          volumeMounts:
            - {name: data, mountPath: /data}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: {{ $name }}}
{{- end }}
