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

{{/* Takes the context and the Job's purpose. The Services must not select its pod, and a sidecar would keep it from finishing. */}}
{{- define "ringlimit.jobPodMetadata" -}}
{{- $labels := dict "app.kubernetes.io/name" (last .) "app.kubernetes.io/instance" (first .).Release.Name "sidecar.istio.io/inject" "false" -}}
labels: {{- merge $labels ((first .).Values.podLabels | default dict) | toYaml | nindent 2 }}
annotations:
  linkerd.io/inject: disabled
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

{{/* Not empty if settings or extraEnv set the zone. The pod's zone label must not override that zone. */}}
{{- define "ringlimit.hasOwnZone" -}}
{{ if hasKey (.Values.settings | default dict) "zone" }}true{{ end }}
{{- range .Values.extraEnv }}{{ if eq .name "RINGLIMIT_ZONE" }}true{{ end }}{{ end }}
{{- end }}

{{/* "true" if only pods can reach the Service and the settings do not say otherwise. The notes then warn once, instead of every pod. */}}
{{- define "ringlimit.trustsNetwork" -}}
{{ if and (eq .Values.service.type "ClusterIP") (not (hasKey (.Values.settings | default dict) "trusted_network")) }}true{{ end }}
{{- end }}

{{/*
The number of pods that have the counters on their volumes: replicas, or at 0 the number before that. A cluster that
was stopped waits for a quorum of those pods, so starting it with fewer fails here, where the user sees it.
*/}}
{{- define "ringlimit.lastReplicas" -}}
{{- $name := include "ringlimit.name" . }}
{{- $wanted := int .Values.replicas }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | default dict }}
{{- $running := dig "spec" "replicas" 0 $live | int }}
{{- $last := $running | default (dig "metadata" "annotations" "ringlimit/last-replicas" 0 $live) | int }}
{{- if and .Values.persistence.enabled (eq $running 0) (gt $wanted 0) (lt $wanted $last) }}
{{- fail (printf "the cluster was stopped with %d pods and its counters are on their volumes, so %d pods would wait for the others. Upgrade with --set replicas=%d --wait first, and then with --set replicas=%d. If those volumes are gone, run: kubectl -n %s annotate statefulset %s ringlimit/last-replicas-" $last $wanted $last $wanted .Release.Namespace $name) }}
{{- end }}
{{- $wanted | default $last }}
{{- end }}

{{/*
OpenShift assigns user and group IDs from the namespace's range and rejects others, so the default IDs are left out
there. Pods that already run with them keep them: under the anyuid constraint nothing would assign an fsGroup, and the
pods could not read their files.
*/}}
{{- define "ringlimit.podSecurityContext" -}}
{{- $context := .Values.podSecurityContext | default dict }}
{{- $openshift := .Values.openshift }}
{{- if not (kindIs "bool" $openshift) }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "ringlimit.name" .) | default dict }}
{{- $admitted := and (dig "status" "replicas" 0 $live) (dig "spec" "template" "spec" "securityContext" "fsGroup" 0 $live) }}
{{- $openshift = and (.Capabilities.APIVersions.Has "security.openshift.io/v1") (not $admitted) }}
{{- end }}
{{- range $field := list "runAsUser" "runAsGroup" "fsGroup" }}
{{- if and $openshift (eq (get $context $field | int) 65534) }}
{{- $context = omit $context $field }}
{{- end }}
{{- end }}
{{- toYaml $context }}
{{- end }}
