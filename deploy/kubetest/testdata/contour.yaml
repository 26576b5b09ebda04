# What remains of Contour's example (examples/ratelimit) once its Deployment is deleted.
apiVersion: v1
kind: Service
metadata: {name: ratelimit}
spec:
  selector: {app: ratelimit}
  ports: [{name: grpc, port: 8081}]
