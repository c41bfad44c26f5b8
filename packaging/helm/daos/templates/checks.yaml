{{- /* Values that contradict each other. JSON Schema cannot compare two values, so values.schema.json leaves these to a template. */}}
{{- $server := .Values.server }}
{{- $csi := .Values.csi }}

{{- if gt (int $server.managementReplicas) (int $server.replicas) }}
{{- fail (printf "server.managementReplicas (%v) exceeds server.replicas (%v): lower it to an odd number" $server.managementReplicas $server.replicas) }}
{{- end }}

{{- $units := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 "Pi" 1125899906842624 }}
{{- $number := regexFind "^[0-9.]+" $server.volume.size }}
{{- $tiersGiB := addf $server.metadataGiB $server.dataGiB }}
{{- with get $units (trimPrefix $number $server.volume.size) }}
{{- if gt (mulf $tiersGiB $units.Gi) (mulf $number .) }}
{{- fail (printf "server.metadataGiB and server.dataGiB (%v together) exceed server.volume.size (%s): lower them, or raise it" $tiersGiB $server.volume.size) }}
{{- end }}
{{- end }}

{{- $labels := list }}
{{- $properties := dict "csi.storageClass.parameters.properties" ($csi.storageClass.parameters.properties | default "") }}
{{- range .Values.pools }}
{{- if has .label $labels }}
{{- fail (printf "pools has the label %s twice: remove one" .label) }}
{{- end }}
{{- $labels = append $labels .label }}
{{- $_ := set $properties (printf "the properties of pool %s" .label) (.properties | default "") }}
{{- end }}

{{- range $subject, $text := $properties }}
{{- $factor := regexFind "\\b(rd_fac|rf):[0-9]+" $text | regexFind "[0-9]+" | int }}
{{- if ge $factor (int $server.replicas) }}
{{- fail (printf "rd_fac:%d in %s needs more than server.replicas (%v) servers: lower it, or add servers" $factor $subject $server.replicas) }}
{{- end }}
{{- end }}

{{- range $setting, $pool := dict "s3.pool" (ternary .Values.s3.pool "" .Values.s3.enabled) "csi.storageClass.parameters.pool" (include "daos.volumePool" .) }}
{{- if and $pool $labels (not (has $pool $labels)) }}
{{- fail (printf "%s (%s) is not in pools (%s): name one of them, or add it" $setting $pool (join ", " $labels)) }}
{{- end }}
{{- end }}

{{- if and .Values.example.enabled (not (include "daos.volumePool" .)) }}
{{- fail "example.enabled needs a StorageClass: set csi.enabled and csi.storageClass.enabled, and list a pool in pools" }}
{{- end }}

{{- if include "daos.volumePool" . }}
{{- if or (eq $server.volume.storageClassName (include "daos.storageClass" .)) (and $csi.storageClass.isDefault (not $server.volume.storageClassName)) }}
{{- fail "the servers would store their data in their own volumes: set server.volume.storageClassName to another class" }}
{{- end }}
{{- end }}
