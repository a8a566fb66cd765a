version: v2
modules:
  - path: .
    includes: [stockmesh]
  - path: office
lint:
  use: [STANDARD]
  # A preview takes the very request that it previews.
  ignore_only:
    RPC_REQUEST_RESPONSE_UNIQUE: [stockmesh/desk/v1/exchanges.proto]
    RPC_REQUEST_STANDARD_NAME: [stockmesh/desk/v1/exchanges.proto]
breaking:
  use: [WIRE_JSON]
