package rival

import (
	"slices"

	"github.com/ringlimit/ringlimit/bench/load"
)

// All is every contender, in the order of the table.
func All() []Entry {
	return slices.Concat(inProcess(), oneServer(), twoOwners(), services(), envoys(), gateways())
}

// inProcess need no other node for a check.
func inProcess() []Entry {
	lone := []load.Cell{{Callers: 1, Keys: "one"}}
	return []Entry{
		{Name: "ringlimit-owner", Kind: InProcess, Only: lone, What: "ringlimit: Node.Check of a counter that this node owns",
			make: func(l Limit) Rival { return &owner{limit: l} }},
		{Name: "ringlimit-denied", Kind: InProcess, Refused: true, Only: lone, What: "ringlimit: a denial that the node remembers (deny cache)",
			make: func(Limit) Rival { return &denied{forward{fleet: Fleet{limit: forLoad}, owners: 2}} }},
	}
}

// oneServer ask one process.
func oneServer() []Entry {
	return []Entry{
		{Name: "ringlimit-forward-one", Kind: OneServer, What: "ringlimit: Node.Check that another process decides; a gateway, an owner, no copies",
			make: func(l Limit) Rival { return &forward{fleet: Fleet{limit: l}, owners: 1} }},
		{Name: "tcp-one", Kind: OneServer, What: "bare TCP with the same batching, one owner",
			make: func(Limit) Rival { return &tcp{hop: 1} }},
		{Name: "unary-one", Kind: OneServer, What: "plain grpc-go unary calls, one owner",
			make: func(Limit) Rival { return &unary{hop: 1} }},
		{Name: "redis", Kind: OneServer, What: "Redis, a token bucket in Lua, one EVALSHA a check through go-redis",
			make: func(l Limit) Rival { return &redisSingle{redisServer{limit: l, pool: 64}} }},
		{Name: "redis-pipelined", Kind: OneServer, What: "the same, the checks of all callers in pipelines",
			make: func(l Limit) Rival {
				return &redisPipelined{redisServer: redisServer{limit: l, pool: unansweredPipelines}}
			}},
	}
}

// twoOwners ask two processes, each of its own keys.
func twoOwners() []Entry {
	hot := []load.Cell{{Callers: 64, Keys: "one"}}
	return []Entry{
		{Name: "ringlimit-forward", Kind: TwoOwners, Also: hot, What: "ringlimit: Node.Check that another process decides; a gateway, two owners, no copies",
			make: func(l Limit) Rival { return &forward{fleet: Fleet{limit: l}, owners: 2} }},
		{Name: "ringlimit-forward-sync", Kind: TwoOwners, What: "the same, and each answer waits for the copy (durability: sync)",
			make: func(l Limit) Rival { return &forward{fleet: Fleet{limit: l}, owners: 2, tier: "sync"} }},
		{Name: "tcp", Kind: TwoOwners, What: "bare TCP with the same batching, two owners",
			make: func(Limit) Rival { return &tcp{hop: 2} }},
		{Name: "unary", Kind: TwoOwners, What: "plain grpc-go unary calls, two owners",
			make: func(Limit) Rival { return &unary{hop: 2} }},
	}
}

// services are asked by a client, at three nodes.
func services() []Entry {
	return []Entry{
		{Name: "ringlimit-client", Kind: Service, What: "ringlimit: client/, one stream to each of three nodes",
			make: func(l Limit) Rival { return &streamClient{fleet: Fleet{limit: l}} }},
		{Name: "ringlimit-grpc", Kind: Service, What: "ringlimit: unary gRPC Check into three nodes",
			make: func(l Limit) Rival { return &grpcService{fleet: Fleet{limit: l}} }},
		{Name: "mesh", Kind: Service, What: "a unary gRPC mesh of three nodes",
			make: func(Limit) Rival { return &mesh{} }},
		{Name: "gubernator", Kind: Service, What: "gubernator: its client into three nodes",
			make: func(l Limit) Rival { return &gubernatorClient{limit: l} }},
	}
}

// envoys speak Envoy's rate limit protocol, or have a real Envoy speak it.
func envoys() []Entry {
	cells := []load.Cell{{Callers: 16, Keys: "uniform-10k"}, {Callers: 64, Keys: "uniform-10k"}}
	return []Entry{
		{Name: "ringlimit-rls", Kind: EnvoyProtocol, Only: cells, What: "ringlimit: ShouldRateLimit into three replicas, with copies",
			make: func(Limit) Rival { return &shouldRateLimit{service: threeReplicas} }},
		{Name: "ratelimit-rls", Kind: EnvoyProtocol, Only: cells, What: "envoyproxy/ratelimit with Redis, one of each",
			make: func(Limit) Rival { return &shouldRateLimit{service: referenceWithRedis} }},
		{Name: "ringlimit-envoy", Kind: BehindEnvoy, Only: cells, What: "Envoy that asks three replicas of ringlimit",
			make: func(Limit) Rival { return &behindEnvoy{service: threeReplicas} }},
		{Name: "ratelimit-envoy", Kind: BehindEnvoy, Only: cells, What: "Envoy that asks envoyproxy/ratelimit with Redis",
			make: func(Limit) Rival { return &behindEnvoy{service: referenceWithRedis} }},
		{Name: "envoy", Kind: BehindEnvoy, Only: cells, What: "Envoy without the filter",
			make: func(Limit) Rival { return new(behindEnvoy) }},
	}
}

// gateways send requests through a real Caddy or HAProxy.
func gateways() []Entry {
	behind := func(name, what string, program gatewayProgram, nodes int) Entry {
		return Entry{Name: name, Kind: BehindGateway, Only: []load.Cell{{Callers: 64, Keys: "uniform-10k"}}, What: what,
			make: func(Limit) Rival { return &behindGateway{program: program, nodes: nodes} }}
	}
	return []Entry{
		behind("ringlimit-caddy", "Caddy whose module asks three nodes", caddy("", caddyAsks), 3),
		behind("ringlimit-caddy-node", "Caddy that is a node, the only one", caddy(caddyNode, "ringlimit"), 0),
		behind("caddy", "Caddy that asks nobody", caddy("", ""), 0),
		behind("ringlimit-haproxy", "HAProxy that asks three nodes by SPOE", haproxy(true), 3),
		behind("haproxy", "HAProxy that asks nobody", haproxy(false), 0),
	}
}
