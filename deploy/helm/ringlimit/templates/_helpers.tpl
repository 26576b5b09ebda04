{{/* Short enough for what is appended to it. */}}
{{- define "ringlimit.name" -}}
{{- $name := ternary .Release.Name (print .Release.Name "-ringlimit") (contains "ringlimit" .Release.Name) }}
{{- .Values.fullnameOverride | default $name | trunc 52 | trimSuffix "-" }}
{{- end }}

{{- define "ringlimit.labels" -}}
app.kubernetes.io/name: ringlimit
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Takes the context and the end of the name. More labels may follow. */}}
{{- define "ringlimit.metadata" -}}
metadata:
  name: {{ include "ringlimit.name" (first .) }}{{ last . }}
  namespace: {{ (first .).Release.Namespace | quote }}
  labels: {{- include "ringlimit.labels" (first .) | nindent 4 }}
{{- end }}

{{- define "ringlimit.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{- define "ringlimit.secret" -}}
{{ .Values.existingSecret | default (include "ringlimit.name" .) }}
{{- end }}

{{/* The name of the region, or nothing. After --reuse-values of an earlier chart there is no value region. */}}
{{- define "ringlimit.region" -}}
{{ (.Values.region).name | default "" }}
{{- end }}
