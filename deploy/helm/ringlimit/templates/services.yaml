apiVersion: v1
kind: Service # for gateways
{{ include "ringlimit.metadata" (list . "") }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "ringlimit.labels" . | nindent 4 }}
  ports:
    - {name: http, port: 7700, appProtocol: {{ if .Values.tlsSecret }}https{{ else }}http{{ end }}}
    - {name: grpc, port: 7701, appProtocol: {{ if .Values.tlsSecret }}https{{ else }}grpc{{ end }}}
---
apiVersion: v1
kind: Service # for nodes and operators
{{ include "ringlimit.metadata" (list . "-members") }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # nodes that wait have to find each other
  selector: {{- include "ringlimit.labels" . | nindent 4 }}
  ports:
    - {name: tcp-peer, port: 7702}
    - {name: tcp-gossip, port: 7703}
    - {name: udp-gossip, port: 7703, protocol: UDP}
    - {name: admin, port: 7704}
