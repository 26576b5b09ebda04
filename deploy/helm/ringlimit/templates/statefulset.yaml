{{- $name := include "ringlimit.name" . }}
{{- $region := include "ringlimit.region" . }}
{{- $zoneFrom := .Values.zoneFrom | default "auto" }}
{{- $readiness := empty .Values.readyWithoutQuorum | ternary "/readyz?serving=joined" "/readyz" }}
{{- $scheme := empty .Values.tlsSecret | ternary "HTTP" "HTTPS" -}}
apiVersion: apps/v1
kind: StatefulSet # pods keep their names, and so their counters
{{ include "ringlimit.metadata" (list . "") }}
  annotations:
    ringlimit/last-replicas: {{ include "ringlimit.lastReplicas" . | quote }}
spec:
  serviceName: {{ $name }}-members
  replicas: {{ .Values.replicas }}
  podManagementPolicy: Parallel # the first pod is not ready until it has company
  minReadySeconds: 5 # until its counters have replicas again
  selector:
    matchLabels: {{- include "ringlimit.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "ringlimit.labels" . | nindent 8 }}
        {{- with .Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        checksum/settings: {{ pick .Values "settings" "replicas" | toYaml | sha256sum | quote }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false # a service's variables could be taken for settings
      {{- range $field, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "topologySpreadConstraints" "priorityClassName" "serviceAccountName" "terminationGracePeriodSeconds" }}
      {{- if $value }}{{ dict $field $value | toYaml | nindent 6 }}{{ end }}
      {{- end }}
      affinity:
      {{- with .Values.affinity }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- if not (hasKey (.Values.affinity | default dict) "podAntiAffinity") }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- range $key := list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
            - weight: 100
              podAffinityTerm:
                topologyKey: {{ $key }}
                labelSelector:
                  matchLabels: {{- include "ringlimit.labels" $ | nindent 20 }}
            {{- end }}
      {{- end }}
      securityContext: {{- include "ringlimit.podSecurityContext" . | nindent 8 }}
      containers:
        - name: ringlimit
          image: {{ include "ringlimit.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [ringlimit, serve, --log-format=json, --detailed-exit-codes]
          terminationMessagePolicy: FallbackToLogsOnError
          env:
            - {name: RINGLIMIT_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: RINGLIMIT_ADVERTISE, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            {{- if and (eq $zoneFrom "auto") (not (include "ringlimit.hasOwnZone" .)) }}
            - {name: RINGLIMIT_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
            {{- end }}
            {{- if ne $zoneFrom "none" }}
            - {name: RINGLIMIT_DEFAULT_ZONE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            {{- end }}
            - {name: RINGLIMIT_HTTP, value: ":7700"}
            - {name: RINGLIMIT_GRPC, value: ":7701"}
            - {name: RINGLIMIT_PEER, value: ":7702"}
            - {name: RINGLIMIT_GOSSIP, value: ":7703"}
            - {name: RINGLIMIT_ADMIN, value: ":7704"}
            - {name: RINGLIMIT_JOIN, value: "{{ $name }}-members:7703,{{ $name }}-join:7703"}
            - {name: RINGLIMIT_CONFIG, value: /etc/ringlimit/ringlimit.yaml}
            - {name: RINGLIMIT_RULES, value: /etc/ringlimit/rules.yaml}
            - {name: RINGLIMIT_SECRET_FILE, value: /etc/ringlimit/secrets}
            - {name: RINGLIMIT_ADMIN_TOKEN_FILE, value: /etc/ringlimit/admin-token}
            - {name: RINGLIMIT_DATA_DIR, value: /var/lib/ringlimit}
            {{- if include "ringlimit.trustsNetwork" . }}
            - {name: RINGLIMIT_TRUSTED_NETWORK, value: "true"}
            {{- end }}
            {{- if .Values.tlsSecret }}
            - {name: RINGLIMIT_TLS_CERT, value: /etc/ringlimit/tls.crt}
            - {name: RINGLIMIT_TLS_KEY, value: /etc/ringlimit/tls.key}
            {{- end }}
            {{- if .Values.leases }}
            - {name: RINGLIMIT_LEASES, value: "true"}
            {{- end }}
            {{- if $region }}
            - {name: RINGLIMIT_REGION, value: {{ quote $region }}}
            - {name: RINGLIMIT_REGION_LISTEN, value: ":7705"}
            - {name: RINGLIMIT_REGION_CERT, value: /etc/ringlimit/region/tls.crt}
            - {name: RINGLIMIT_REGION_KEY, value: /etc/ringlimit/region/tls.key}
            - {name: RINGLIMIT_REGION_CA, value: /etc/ringlimit/region/ca.crt}
            {{- end }}
            {{- with .Values.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: http, containerPort: 7700}
            - {name: grpc, containerPort: 7701}
            - {name: peer, containerPort: 7702}
            - {name: gossip, containerPort: 7703}
            - {name: gossip-udp, containerPort: 7703, protocol: UDP}
            - {name: admin, containerPort: 7704}
            {{- if $region }}
            - {name: region, containerPort: 7705}
            {{- end }}
          readinessProbe: {httpGet: {path: {{ quote $readiness }}, port: http, scheme: {{ $scheme }}}, periodSeconds: 2, timeoutSeconds: 5}
          livenessProbe: {httpGet: {path: /livez, port: http, scheme: {{ $scheme }}}, timeoutSeconds: 5}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{- toYaml .Values.securityContext | nindent 12 }}
          volumeMounts:
            - {name: files, mountPath: /etc/ringlimit, readOnly: true} # no subPath: that is never updated
            - {name: data, mountPath: /var/lib/ringlimit}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: files
          projected:
            defaultMode: 288 # 0440
            sources:
              - configMap: {name: {{ $name }}-settings}
              - configMap: {name: {{ .Values.existingRules | default (print $name "-rules") }}}
              - secret:
                  name: {{ include "ringlimit.secret" . }}
                  items: [{key: secret, path: secrets/2}, {key: admin-token, path: admin-token}]
              - secret:
                  name: {{ include "ringlimit.secret" . }}
                  items: [{key: next-secret, path: secrets/1}]
                  optional: true
              {{- with .Values.tlsSecret }}
              - secret: {name: {{ . }}}
              {{- end }}
              {{- if $region }}
              - secret:
                  name: {{ required "region.name needs region.secret: regions authenticate each other with certificates" .Values.region.secret | quote }}
                  items: [{key: tls.crt, path: region/tls.crt}, {key: tls.key, path: region/tls.key}, {key: ca.crt, path: region/ca.crt}]
              {{- end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  {{- if not .Values.persistence.enabled }}
        - {name: data, emptyDir: {}}
  {{- else }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ .Values.persistence.size }}}}
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
  {{- end }}
