{{- if not .Values.existingSecret }}
{{- $kept := (lookup "v1" "Secret" .Release.Namespace (include "ringlimit.name" .)).data }}
apiVersion: v1
kind: Secret
{{ include "ringlimit.metadata" (list . "") }}
  annotations:
    helm.sh/resource-policy: keep # like the volumes
data: {{- $kept | default (dict "secret" (randAlphaNum 48 | b64enc) "admin-token" (randAlphaNum 48 | b64enc)) | toYaml | nindent 2 }}
{{- end }}
