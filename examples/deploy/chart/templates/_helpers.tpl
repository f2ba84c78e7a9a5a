{{- /* Gives yes or no for a switch, which may be quoted, and nothing if it is `auto` or missing. */}}
{{- define "ringkv.switch" }}
{{- $text := toString . | lower }}
{{- if has $text (list "true" "yes" "on" "1") }}yes{{ else if has $text (list "false" "no" "off" "0") }}no{{ end }}
{{- end }}

{{- /* Gives the bytes of a quantity. Kubernetes rewrites 1024Mi as 1Gi, so the texts cannot be compared. */}}
{{- define "ringkv.bytes" }}
{{- $text := toString . | trim }}
{{- $unit := regexFind "[a-zA-Z]+$" $text }}
{{- $bytes := trimSuffix $unit $text | float64 }}
{{- $powers := dict "K" 1 "k" 1 "M" 2 "G" 3 "T" 4 "P" 5 "E" 6 }}
{{- range until (get $powers (trimSuffix "i" $unit) | int) }}
{{- $bytes = mulf $bytes (ternary 1024 1000 (hasSuffix "i" $unit)) }}
{{- end }}
{{- if eq $unit "m" }}{{ $bytes = divf $bytes 1000 }}{{ end }}
{{- ceil $bytes | int64 }}
{{- end }}

{{- /*
Gives a stand-in, as JSON, for a StatefulSet that was deleted in order to change its disks. The disks tell the number
of members, and a pod tells the label and the settings that the release must keep.
*/}}
{{- define "ringkv.deletedSet" }}
{{- $name := .Release.Name }}
{{- $members := 0 }}
{{- $pod := dict }}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
{{- $number := trimPrefix (printf "data-%s-" $name) .metadata.name }}
{{- if and (ne $number .metadata.name) (regexMatch "^[0-9]+$" $number) }}
{{- $members = max $members (add1 $number) }}
{{- if not $pod }}{{ $pod = lookup "v1" "Pod" $.Release.Namespace (printf "%s-%s" $name $number) }}{{ end }}
{{- end }}
{{- end }}
{{- if $pod }}
{{- $selector := dict "matchLabels" $pod.metadata.labels }}
{{- dict "spec" (dict "replicas" $members "selector" $selector "template" (pick $pod "spec")) | toJson }}
{{- else if $members }}
{{- fail (printf "the StatefulSet %s and its pods are gone, so the settings that belong to its disks are unknown: run `helm rollback %s %d` first" $name $name (sub .Release.Revision 1)) }}
{{- else }}{}{{ end }}
{{- end }}
