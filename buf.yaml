# Protobuf sources. `buf lint && buf generate` works offline: the plugins in
# buf.gen.yaml are local, and the generated code is committed.
version: v2
modules:
  - path: api
  - path: forward/peerrpc/peerpb
lint:
  use: [STANDARD]
  except:
    - RPC_REQUEST_RESPONSE_UNIQUE # a frame is a frame in both directions, a verdict a verdict
    - RPC_REQUEST_STANDARD_NAME
    - RPC_RESPONSE_STANDARD_NAME
    - SERVICE_SUFFIX
breaking:
  use: [WIRE]
