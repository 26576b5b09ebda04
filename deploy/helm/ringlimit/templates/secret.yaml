{{- /*
A Job creates the Secret, because a random value here would differ each time that a tool such as Argo CD renders the
chart. The Job is not a hook: before the install, a parent chart's pull secrets would be missing, and after the install,
helm --wait would wait for pods that need the Secret.
*/}}
{{- define "ringlimit.secretJob" -}}
template:
  metadata:
    {{- include "ringlimit.jobPodMetadata" (list . "ringlimit-create-secret") | nindent 4 }}
  spec:
    restartPolicy: Never
    serviceAccountName: {{ include "ringlimit.name" . }}-secret
    enableServiceLinks: false
    {{- range $field, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
    {{- if $value }}{{ dict $field $value | toYaml | nindent 4 }}{{ end }}
    {{- end }}
    securityContext: {{- include "ringlimit.podSecurityContext" . | nindent 6 }}
    containers:
      - name: create-secret
        image: {{ include "ringlimit.image" . | quote }}
        imagePullPolicy: {{ .Values.image.pullPolicy }}
        command: [ringlimit, create-secret, {{ include "ringlimit.name" . | quote }}]
        terminationMessagePolicy: FallbackToLogsOnError
        resources:
          requests: {cpu: 50m, memory: 64Mi}
          limits: {cpu: "1", memory: 128Mi}
        securityContext: {{- toYaml .Values.securityContext | nindent 10 }}
{{- end }}

{{- if not .Values.existingSecret }}
{{- $name := include "ringlimit.name" . }}
{{- $live := lookup "v1" "Secret" .Release.Namespace $name | default dict }}
{{- if not $live }}
{{- $job := include "ringlimit.secretJob" . }}
apiVersion: v1
kind: ServiceAccount
{{ include "ringlimit.metadata" (list . "-secret") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "ringlimit.metadata" (list . "-secret") }}
rules:
  - {apiGroups: [""], resources: [secrets], verbs: [create]} # Kubernetes cannot restrict this verb to one name
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ include "ringlimit.metadata" (list . "-secret") }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-secret}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-secret, namespace: {{ .Release.Namespace | quote }}}
---
apiVersion: batch/v1
kind: Job # its name changes with its pod, because a Job cannot be updated
metadata:
  name: {{ trunc 47 $name }}-secret-{{ sha256sum $job | trunc 8 }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "ringlimit.labels" . | nindent 4 }}
spec: {{- $job | nindent 2 }}
{{- else if eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $live) .Release.Name }}
{{- /* An earlier chart made this Secret. It stays in the release, because helm rollback would otherwise fail on it. */}}
apiVersion: v1
kind: Secret
{{ include "ringlimit.metadata" (list . "") }}
  annotations:
    helm.sh/resource-policy: keep # like the volumes
data: {{- toYaml $live.data | nindent 2 }}
{{- end }}
{{- end }}
