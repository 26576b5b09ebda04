apiVersion: v1
kind: ConfigMap
{{ include "ringlimit.metadata" (list . "-settings") }}
data:
  ringlimit.yaml: |
    {{- $own := dict "expect" (int .Values.replicas) "cluster" (print .Release.Namespace "/" (include "ringlimit.name" .)) }}
    {{- mergeOverwrite $own (.Values.settings | default dict) | toYaml | nindent 4 }}
{{- if not .Values.existingRules }}
---
apiVersion: v1
kind: ConfigMap
{{ include "ringlimit.metadata" (list . "-rules") }}
data: {{- dict "rules.yaml" (required "give rules, or existingRules" .Values.rules) | toYaml | nindent 2 }}
{{- end }}
