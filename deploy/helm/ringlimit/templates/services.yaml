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
---
# A headless Service has no DNS record until a pod has an address, and name servers cache "no such host", often for
# 30 seconds. This Service has its record from the start.
apiVersion: v1
kind: Service # for nodes that start together
{{ include "ringlimit.metadata" (list . "-join") }}
spec:
  publishNotReadyAddresses: true
  selector: {{- include "ringlimit.labels" . | nindent 4 }}
  ports:
    - {name: tcp-gossip, port: 7703}
{{- if include "ringlimit.region" . }}
---
apiVersion: v1
kind: Service # for other regions; one of its own, so that opening it to them opens no other port
{{ include "ringlimit.metadata" (list . "-region") }}
  {{- with (.Values.region.service).annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ (.Values.region.service).type | default "ClusterIP" }}
  selector: {{- include "ringlimit.labels" . | nindent 4 }}
  ports:
    - {name: tcp-region, port: 7705}
{{- end }}
