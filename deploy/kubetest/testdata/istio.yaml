# What remains of Istio's sample (samples/ratelimit) once its Deployments are deleted.
apiVersion: v1
kind: Service
metadata: {name: ratelimit}
spec:
  selector: {app: ratelimit}
  ports: [{name: http-port, port: 8080}, {name: grpc-port, port: 8081}, {name: http-debug, port: 6070}]
