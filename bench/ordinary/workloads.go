package main

import (
	"context"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/testbed"
	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/internal/collections/each"
)

// A workload is traffic that several sides get in turns. Each workload has one table in the output.
type workload struct {
	title   string
	kind    kind
	limit   int64 // of each key's token bucket
	window  time.Duration
	keys    int
	callers int
	rate    int // checks per second; 0 means as many as the callers can make

	roundTrip time.Duration // added between the servers

	rows       []setup // with ringlimit; --only selects them
	references []setup // without ringlimit
}

type kind int

const (
	direct        kind = iota // callers send checks to the servers
	production                // the same, and each check also counts in two quotas
	manyKeys                  // the same, and every key has a counter in memory
	unreplicated              // like direct, with durability: none
	behindGateway             // callers send requests to a gateway
)

// A setup is a way to decide checks: some servers, and the clients that call them.
type setup struct {
	name  string          // in flags and file names
	title string          // in tables
	needs testbed.Program // empty if the setup needs only ringlimit
	start func(ctx context.Context, s *side, w *workload) error
}

func workloads() []*workload {
	const (
		anyNode = "ringlimit, HTTP to any node"
		goAPI   = "ringlimit, Go client"
		plain   = "ringlimit, defaults"
	)
	return []*workload{{
		title: "Production rules, 1,000 checks/s", kind: production,
		limit: 10, window: time.Second, keys: 10_000, callers: 16, rate: 1000,
		rows:       []setup{{name: "production", title: plain, start: startProduction}},
		references: redisSetups(),
	}, {
		title: "Production rules, 64 callers", kind: production,
		limit: 10, window: time.Second, keys: 10_000, callers: 64,
		rows:       []setup{{name: "production-saturated", title: plain, start: startProduction}},
		references: redisSetups(),
	}, {
		// Only a Redis with a replica has servers that can be apart.
		title: "Production rules, 1,000 checks/s, 1 ms between servers", kind: production,
		limit: 10, window: time.Second, keys: 10_000, callers: 16, rate: 1000, roundTrip: time.Millisecond,
		rows:       []setup{{name: "production-zones", title: plain, start: startProduction}},
		references: slices.DeleteFunc(redisSetups(), func(s setup) bool { return s.name != "wait" }),
	}, {
		title: "100 per minute, 1,000 checks/s",
		limit: 100, window: time.Minute, keys: 10_000, callers: 16, rate: 1000,
		rows: []setup{
			{name: "http", title: anyNode, start: startHTTP},
			{name: "http-owner", title: "ringlimit, HTTP to the owner", start: startHTTPToOwner},
			{name: "go", title: goAPI, start: startGoClient},
		},
		references: redisSetups(),
	}, {
		title: "60 per minute, 1,000 checks/s",
		limit: 60, window: time.Minute, keys: 10_000, callers: 16, rate: 1000,
		rows:       []setup{{name: "http-limit60", title: anyNode, start: startHTTP}},
		references: redisSetups(),
	}, {
		title: "100 per minute, 64 callers",
		limit: 100, window: time.Minute, keys: 10_000, callers: 64,
		rows: []setup{
			{name: "http-saturated", title: anyNode, start: startHTTP},
			{name: "go-saturated", title: goAPI, start: startGoClient},
		},
		references: redisSetups(),
	}, {
		// Without replication, these rows differ only in how the checks reach the nodes.
		title: "100 per minute with `durability: none`, 64 callers", kind: unreplicated,
		limit: 100, window: time.Minute, keys: 10_000, callers: 64,
		rows: []setup{
			{name: "stream", title: goAPI, start: startGoClient},
			{name: "unary", title: "ringlimit, unary gRPC to any node", start: startUnaryGRPC},
		},
	}, {
		// A token takes 14 minutes to come back, so no counter expires during the run. Each side needs long to
		// create its counters, so pipelining is left out: at this rate, few checks would share a pipeline.
		title: "1,000,000 keys, 100 per day, 1,000 checks/s", kind: manyKeys,
		limit: 100, window: 24 * time.Hour, keys: 1_000_000, callers: 16, rate: 1000,
		rows:       []setup{{name: "million", title: anyNode, start: startHTTP}},
		references: slices.DeleteFunc(redisSetups(), func(s setup) bool { return s.name == "pipelined" }),
	}, {
		title: "Behind a gateway, 100 per minute, 1,000 requests/s", kind: behindGateway,
		limit: 100, window: time.Minute, keys: 10_000, callers: 16, rate: 1000,
		rows: []setup{
			{"nginx", "nginx with ringlimit", testbed.Nginx, startNginx},
			{"envoy", "Envoy with ringlimit (ext_authz)", testbed.Envoy, startEnvoy},
			{"envoy-rls", "Envoy with ringlimit (rate limit service)", testbed.Envoy, startEnvoyRLS},
		},
		references: []setup{
			{"nginx-alone", "nginx without a limiter", testbed.Nginx, startNginx},
			{"envoy-alone", "Envoy without a limiter", testbed.Envoy, startEnvoy},
		},
	}}
}

func redisSetups() []setup {
	return []setup{
		{"alone", "Redis alone", testbed.Redis, startRedisAlone},
		{"pipelined", "Redis, pipelined", testbed.Redis, startRedisPipelined},
		{"wait", "Redis with a replica and `WAIT 1`", testbed.Redis, startRedisWaiting},
	}
}

func rowNames() (all []string) {
	for _, w := range workloads() {
		all = append(all, names(w.rows)...)
	}
	return all
}

func names(setups []setup) []string {
	return each.Map(setups, func(s setup) string { return s.name })
}

// saturated reports whether the callers check as fast as they can.
func (w *workload) saturated() bool { return w.rate == 0 }

// turn returns the load of a round, which is the same for all sides.
//
// A saturated side would empty the buckets within a few turns, and denials are cheap. So each round of a
// saturated workload has new keys, and a turn ends early once it has used 60% of their tokens. The production
// rules have such small buckets that random keys would still empty some.
func (w *workload) turn(round int, slice time.Duration) traffic.Turn {
	t := traffic.Turn{
		Keys:      traffic.KeyRange{Count: w.keys},
		Seed:      uint64(round),
		Rate:      w.rate,
		Slice:     slice,
		MaxChecks: int64(w.keys) * w.limit * 6 / 10,
	}
	if w.saturated() {
		t.Keys.First = round * w.keys
		t.Evenly = w.kind == production
	}
	return t
}
