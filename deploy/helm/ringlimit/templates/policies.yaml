{{- if .Values.podDisruptionBudget.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "ringlimit.metadata" (list . "") }}
spec:
  maxUnavailable: {{ .Values.podDisruptionBudget.maxUnavailable }}
  selector:
    matchLabels: {{- include "ringlimit.labels" . | nindent 6 }}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "ringlimit.metadata" (list . "") }}
spec:
  podSelector:
    matchLabels: {{- include "ringlimit.labels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 7702}, {port: 7703}, {port: 7703, protocol: UDP}]
      from:
        - podSelector:
            matchLabels: {{- include "ringlimit.labels" . | nindent 14 }}
    {{- with .Values.networkPolicy.gateways }}
    - ports: [{port: 7700}, {port: 7701}]
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
    {{- with .Values.networkPolicy.monitoring }}
    - ports: [{port: 7704}]
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
    {{- if and (include "ringlimit.region" .) .Values.networkPolicy.regions }}
    - ports: [{port: 7705}]
      from: {{- toYaml .Values.networkPolicy.regions | nindent 8 }}
    {{- end }}
{{- end }}
