{{- /*
Running pods ignore a broken rule file, but the next pod that restarts would crash. So the release's own rules are
checked before anything changes. existingRules are checked afterwards, because a parent chart may create or change
that ConfigMap in the same release. A parent chart may also create the service account or the pull secrets, so a
first install that names them is checked afterwards too.
*/}}
{{- if not .Values.skipRuleCheck }}
{{- $name := print (include "ringlimit.name" .) "-rule-check" }}
{{- $hooks := "pre-install,pre-upgrade" }}
{{- if .Values.existingRules }}
{{- $hooks = "post-install,post-upgrade" }}
{{- else if or .Values.serviceAccountName .Values.imagePullSecrets }}
{{- $hooks = "post-install,pre-upgrade" }}
{{- end }}
{{- if not .Values.existingRules }}
apiVersion: v1
kind: ConfigMap
{{ include "ringlimit.metadata" (list . "-rule-check") }}
  annotations:
    helm.sh/hook: {{ $hooks }}
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data: {{- dict "rules.yaml" .Values.rules | toYaml | nindent 2 }}
---
{{- end }}
apiVersion: batch/v1
kind: Job
{{ include "ringlimit.metadata" (list . "-rule-check") }}
  annotations:
    helm.sh/hook: {{ $hooks }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      {{- include "ringlimit.jobPodMetadata" (list . "ringlimit-rule-check") | nindent 6 }}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- range $field, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" "serviceAccountName" }}
      {{- if $value }}{{ dict $field $value | toYaml | nindent 6 }}{{ end }}
      {{- end }}
      securityContext: {{- include "ringlimit.podSecurityContext" . | nindent 8 }}
      containers:
        - name: rule-check
          image: {{ include "ringlimit.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [ringlimit, rules, validate, /etc/ringlimit/rules.yaml]
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {cpu: "1", memory: 512Mi}
          securityContext: {{- toYaml .Values.securityContext | nindent 12 }}
          volumeMounts:
            - {name: rules, mountPath: /etc/ringlimit, readOnly: true}
      volumes:
        - name: rules
          configMap: {name: {{ .Values.existingRules | default $name }}}
{{- end }}
