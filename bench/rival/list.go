package rival

import (
	"slices"

	"github.com/ringlimit/ringlimit/bench/load"
)

// All is every contender, in the order of the table.
func All() []Entry {
	return slices.Concat(limitersInProcess(), insides(), insideBatches(), oneServer(), twoOwners(), tenNodes(), services(), batches(), envoys(), gateways())
}

// limitersInProcess have the limiter in the caller's process.
func limitersInProcess() []Entry {
	lone := []load.Cell{{Callers: 1, Keys: "one"}, {Callers: 1, Keys: "uniform-1M"}}
	return []Entry{
		{Name: "ringlimit-owner", Kind: InProcess, Memory: true, Also: lone, What: "ringlimit: Node.Check of a counter that this node owns",
			make: func(l Limit) Rival { return &owner{limit: l} }},
		{Name: "x-time-rate", Kind: InProcess, Memory: true, Also: lone, What: "golang.org/x/time/rate, a limiter for each key in a sync.Map",
			make: func(l Limit) Rival { return &timeRate{limit: l} }},
		{Name: "throttled", Kind: InProcess, Memory: true, Also: lone, What: "throttled/v2 with its store in memory",
			make: func(l Limit) Rival { return &gcra{limit: l} }},
		{Name: "go-limiter", Kind: InProcess, Memory: true, Also: lone, What: "sethvargo/go-limiter with its store in memory",
			make: func(l Limit) Rival { return &goLimiter{limit: l} }},
		{Name: "ringlimit-denied", Kind: InProcess, Refused: true, Only: []load.Cell{{Callers: 1, Keys: "one"}, {Callers: 64, Keys: "one"}}, What: "ringlimit: a denial that the node remembers (deny cache)",
			make: func(Limit) Rival { return &denied{forward{fleet: Fleet{limit: forLoad}, owners: 2}} }},
	}
}

// insides have both ends of one hop in the worker's process.
func insides() []Entry {
	return []Entry{
		{Name: "ringlimit-inside", Kind: Inside, Narrow: true, What: "ringlimit: Node.Check that another node in this process decides; a gateway, an owner, no copies",
			make: func(l Limit) Rival { return &inside{limit: l} }},
		{Name: "tcp-inside", Kind: Inside, Narrow: true, What: "bare TCP with the same batching, both ends in this process",
			make: func(Limit) Rival { return &tcp{hop{inside: true, owners: 1}, nil} }},
		{Name: "unary-inside", Kind: Inside, Narrow: true, What: "plain grpc-go unary calls, both ends in this process",
			make: func(Limit) Rival { return &unary{hop{inside: true, owners: 1}, nil} }},
	}
}

// insideBatches are asked for 64 checks at a time.
func insideBatches() []Entry {
	cells := []load.Cell{{Callers: 1, Keys: "uniform-10k"}, {Callers: 64, Keys: "uniform-10k"}}
	return []Entry{
		{Name: "ringlimit-all", Kind: InsideBatched, Batch: 64, Only: cells, What: "ringlimit: Node.CheckAll of 64 that another node in this process decides",
			make: func(l Limit) Rival { return &insideAll{inside{limit: l}} }},
		{Name: "ringlimit-each", Kind: InsideBatched, Batch: 64, Only: cells, What: "ringlimit: Node.Check of each of them, side by side",
			make: func(l Limit) Rival { return &insideEach{inside{limit: l}} }},
	}
}

// oneServer ask one process.
func oneServer() []Entry {
	return []Entry{
		{Name: "ringlimit-forward-one", Kind: OneServer, What: "ringlimit: Node.Check that another process decides; a gateway, an owner, no copies",
			make: func(l Limit) Rival { return &forward{fleet: Fleet{limit: l}, owners: 1} }},
		{Name: "tcp-one", Kind: OneServer, What: "bare TCP with the same batching, one owner",
			make: func(Limit) Rival { return &tcp{hop{owners: 1}, nil} }},
		{Name: "unary-one", Kind: OneServer, What: "plain grpc-go unary calls, one owner",
			make: func(Limit) Rival { return &unary{hop{owners: 1}, nil} }},
		{Name: "redis", Kind: OneServer, What: "Redis, a token bucket in Lua, one EVALSHA a check through go-redis",
			make: func(l Limit) Rival { return &redisSingle{redisServer{limit: l, pool: 64}} }},
		{Name: "redis-pipelined", Kind: OneServer, Memory: true, What: "the same, the checks of all callers in pipelines",
			make: func(l Limit) Rival {
				return &redisPipelined{redisServer: redisServer{limit: l, pool: unansweredPipelines}}
			}},
	}
}

// twoOwners ask two processes, each of its own keys.
func twoOwners() []Entry {
	hot := []load.Cell{{Callers: 64, Keys: "one"}}
	return []Entry{
		{Name: "ringlimit-forward", Kind: TwoOwners, Narrow: true, Also: hot, What: "ringlimit: Node.Check that another process decides; a gateway, two owners, no copies",
			make: func(l Limit) Rival { return &forward{fleet: Fleet{limit: l}, owners: 2} }},
		{Name: "ringlimit-forward-auto", Kind: TwoOwners, Narrow: true, What: "the same with the default durability (auto) and deadline",
			make: func(l Limit) Rival { return &forward{fleet: Fleet{limit: l, defaults: true}, owners: 2} }},
		{Name: "ringlimit-forward-sync", Kind: TwoOwners, Narrow: true, What: "the same, and each answer waits for the copy (durability: sync)",
			make: func(l Limit) Rival { return &forward{fleet: Fleet{limit: l}, owners: 2, tier: "sync"} }},
		{Name: "ringlimit-forward-two", Kind: TwoOwners, Narrow: true, What: "the first again, with two limits for each check",
			make: func(l Limit) Rival { return &forward{fleet: Fleet{limit: l}, owners: 2, tier: "two"} }},
		{Name: "tcp", Kind: TwoOwners, Narrow: true, What: "bare TCP with the same batching, two owners",
			make: func(Limit) Rival { return &tcp{hop{owners: 2}, nil} }},
		{Name: "unary", Kind: TwoOwners, Narrow: true, What: "plain grpc-go unary calls, two owners",
			make: func(Limit) Rival { return &unary{hop{owners: 2}, nil} }},
	}
}

// tenNodes are ten nodes in the worker's process.
func tenNodes() []Entry {
	return []Entry{
		{Name: "ringlimit-ten", Kind: TenNodes, Narrow: true, What: "ten nodes of ringlimit in one process",
			make: func(l Limit) Rival { return &nodesInside{limit: l, n: 10} }},
		{Name: "mesh-ten", Kind: TenNodes, Narrow: true, What: "ten nodes of a unary gRPC mesh in one process",
			make: func(Limit) Rival { return &meshInside{n: 10} }},
	}
}

// services are asked by a client, at three nodes.
func services() []Entry {
	tax := []load.Cell{{Callers: 64, Keys: "uniform-10k"}}
	return []Entry{
		{Name: "ringlimit-client", Kind: Service, What: "ringlimit: client/, one stream to each of three nodes",
			make: func(l Limit) Rival { return &streamClient{fleet: Fleet{limit: l}} }},
		{Name: "ringlimit-grpc", Kind: Service, What: "ringlimit: unary gRPC Check into three nodes",
			make: func(l Limit) Rival { return &grpcService{fleet: Fleet{limit: l}} }},
		{Name: "ringlimit-http", Kind: Service, What: "ringlimit: /v1/check into three nodes",
			make: func(l Limit) Rival { return &httpCheck{httpService{fleet: Fleet{limit: l}}} }},
		{Name: "ringlimit-client-auto", Kind: Service, Only: tax, What: "ringlimit-client with the default durability (auto) and deadline",
			make: func(l Limit) Rival { return &streamClient{fleet: Fleet{limit: l, defaults: true}} }},
		{Name: "ringlimit-http-auto", Kind: Service, Only: tax, What: "ringlimit-http with the default durability (auto) and deadline",
			make: func(l Limit) Rival { return &httpCheck{httpService{fleet: Fleet{limit: l, defaults: true}}} }},
		{Name: "mesh", Kind: Service, What: "a unary gRPC mesh of three nodes",
			make: func(Limit) Rival { return &mesh{} }},
		{Name: "gubernator", Kind: Service, What: "gubernator: its client into three nodes",
			make: func(l Limit) Rival { return &gubernatorClient{limit: l} }},
		{Name: "grpc-owned", Kind: Service, Only: tax, What: "ringlimit: unary gRPC Check at the owner",
			make: func(l Limit) Rival { return &grpcTax{fleet: Fleet{limit: l}} }},
		{Name: "grpc-forwarded", Kind: Service, Only: tax, What: "the same at a node that forwards it",
			make: func(l Limit) Rival { return &grpcTax{fleet: Fleet{limit: l}, forwarded: true} }},
		{Name: "authorize-owned", Kind: Service, Only: tax, What: "ringlimit: /v1/authorize at the owner",
			make: func(l Limit) Rival { return &authorize{fleet: Fleet{limit: l}} }},
		{Name: "authorize-forwarded", Kind: Service, Only: tax, What: "the same at a node that forwards it",
			make: func(l Limit) Rival { return &authorize{fleet: Fleet{limit: l}, forwarded: true} }},
	}
}

// batches are asked for 1,000 checks at a time, at three nodes.
func batches() []Entry {
	batch := []load.Cell{{Callers: 1, Keys: "uniform-10k"}}
	return []Entry{
		{Name: "ringlimit-grpc-1000", Kind: Batched, Batch: 1000, Only: batch, What: "ringlimit: CheckBatch of 1,000 into three nodes",
			make: func(l Limit) Rival { return &grpcBatch{grpcService{fleet: Fleet{limit: l}}} }},
		{Name: "ringlimit-http-1000", Kind: Batched, Batch: 1000, Only: batch, What: "ringlimit: /v1/checks of 1,000 into three nodes",
			make: func(l Limit) Rival { return &httpChecks{httpService{fleet: Fleet{limit: l}}} }},
		{Name: "gubernator-1000", Kind: Batched, Batch: 1000, Only: batch, Memory: true, What: "gubernator: GetRateLimits of 1,000 into three nodes",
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

// gateways send requests through a real nginx, Caddy or HAProxy.
func gateways() []Entry {
	behind := func(name, what string, program gatewayProgram, nodes int) Entry {
		return Entry{Name: name, Kind: BehindGateway, Only: []load.Cell{{Callers: 64, Keys: "uniform-10k"}}, What: what,
			make: func(Limit) Rival { return &behindGateway{program: program, nodes: nodes} }}
	}
	return []Entry{
		behind("ringlimit-nginx", "nginx that asks three nodes by /v1/authorize", nginx("server HTTP1; server HTTP2; server HTTP3;"), 3),
		behind("nginx-204", "nginx that asks a location of its own, which only returns 204", nginx("server BACK;"), 0),
		behind("nginx", "nginx that asks nobody", nginx(""), 0),
		behind("ringlimit-caddy", "Caddy whose module asks three nodes", caddy("", caddyAsks), 3),
		behind("ringlimit-caddy-node", "Caddy that is a node, the only one", caddy(caddyNode, "ringlimit"), 0),
		behind("caddy", "Caddy that asks nobody", caddy("", ""), 0),
		behind("ringlimit-haproxy", "HAProxy that asks three nodes by SPOE", haproxy(true), 3),
		behind("haproxy", "HAProxy that asks nobody", haproxy(false), 0),
	}
}
