package report

import (
	"fmt"
	"io"

	"github.com/ringlimit/ringlimit/bench/load"
)

// Comparison is of two sides in one run: the checks a second of Ours over those of Peer.
type Comparison struct {
	What       string // for people: ours / the peer
	Ours, Peer Side
}

// Side is a rival and the keys that it is asked for.
type Side struct{ Rival, Keys string }

// At is the side's place with so many callers.
func (s Side) At(callers int) Place { return Place{s.Rival, load.Cell{Callers: callers, Keys: s.Keys}} }

// columns is how many callers ask at once.
func columns() []int { return []int{1, 64, 256} }

const many, million, one = "uniform-10k", "uniform-1M", "one"

// Comparisons are the lines of the table in docs/internals/benchmarks.md.
func Comparisons() []Comparison {
	over := func(ours, peer, keys, what string) Comparison {
		return Comparison{what, Side{ours, keys}, Side{peer, keys}}
	}
	return []Comparison{
		over("ringlimit-forward-one", "unary-one", many, "forwarded check, one owner / unary gRPC"),
		over("ringlimit-forward-one", "tcp-one", many, "forwarded check, one owner / bare TCP with the same batching"),
		over("ringlimit-forward-one", "redis", many, "forwarded check, one owner / Redis, a script for each check"),
		over("ringlimit-forward-one", "redis-pipelined", many, "forwarded check, one owner / Redis, scripts in pipelines"),
		over("ringlimit-forward", "unary", many, "forwarded check, two owners / unary gRPC"),
		over("ringlimit-forward", "tcp", many, "forwarded check, two owners / bare TCP with the same batching"),
		over("ringlimit-inside", "unary-inside", many, "forwarded check, all in one process / unary gRPC"),
		over("ringlimit-inside", "tcp-inside", many, "forwarded check, all in one process / bare TCP with the same batching"),
		over("ringlimit-ten", "mesh-ten", many, "ten nodes in one process / a mesh of unary gRPC"),
		over("ringlimit-client", "gubernator", many, "`client/` into three nodes / gubernator's client"),
		over("ringlimit-client", "mesh", many, "`client/` into three nodes / a mesh of unary gRPC"),
		over("ringlimit-grpc", "gubernator", many, "unary gRPC `Check` into three nodes / gubernator's client"),
		over("ringlimit-grpc-1000", "gubernator-1000", many, "`CheckBatch` of 1,000 / gubernator's"),
		over("ringlimit-rls", "ratelimit-rls", many, "`ShouldRateLimit` into three replicas / envoyproxy/ratelimit with Redis"),
		over("ringlimit-envoy", "ratelimit-envoy", many, "Envoy that asks three replicas / that asks envoyproxy/ratelimit"),
		over("ringlimit-envoy", "envoy", many, "Envoy that asks three replicas / without the filter"),
		over("ringlimit-nginx", "nginx-204", many, "nginx that asks three nodes / that asks a location that returns 204"),
		over("ringlimit-nginx", "nginx", many, "nginx that asks three nodes / nobody"),
		over("ringlimit-caddy", "caddy", many, "Caddy whose module asks three nodes / nobody"),
		over("ringlimit-caddy-node", "caddy", many, "Caddy that is the only node / that asks nobody"),
		over("ringlimit-haproxy", "haproxy", many, "HAProxy that asks three nodes by SPOE / nobody"),
		over("ringlimit-owner", "x-time-rate", one, "own counter, one key / x/time/rate in a map"),
		over("ringlimit-owner", "throttled", one, "own counter, one key / throttled"),
		over("ringlimit-owner", "go-limiter", one, "own counter, one key / go-limiter"),
		over("ringlimit-owner", "x-time-rate", million, "own counter, a million keys / x/time/rate in a map"),
		over("ringlimit-all", "ringlimit-each", many, "`CheckAll` of 64 / `Check` of each, side by side"),
		over("ringlimit-forward-auto", "ringlimit-forward", many, "`durability: auto` / `none`"),
		over("ringlimit-forward-sync", "ringlimit-forward", many, "`durability: sync` / `none`"),
		over("ringlimit-forward-two", "ringlimit-forward", many, "two limits / one limit"),
		{"all checks for one key / for any of 10,000", Side{"ringlimit-forward", one}, Side{"ringlimit-forward", many}},
		over("grpc-forwarded", "grpc-owned", many, "unary gRPC `Check` at a node that forwards it / at the owner"),
		over("authorize-forwarded", "authorize-owned", many, "`/v1/authorize` at a node that forwards it / at the owner"),
	}
}

// Compared is what was measured for a Comparison.
type Compared struct {
	What      string         `json:"what"`
	ByCallers map[int]Figure `json:"by_callers"`
}

// Compare leaves out what was not run.
func (r *Results) Compare(all []Comparison) (measured []Compared) {
	for _, c := range all {
		m := Compared{c.What, map[int]Figure{}}
		for _, callers := range columns() {
			if f, ok := r.Ratio(c.Ours.At(callers), c.Peer.At(callers)); ok {
				m.ByCallers[callers] = f
			}
		}
		if len(m.ByCallers) > 0 {
			measured = append(measured, m)
		}
	}
	return measured
}

// WriteCompared writes them as a table.
func WriteCompared(w io.Writer, all []Compared) error {
	if len(all) == 0 {
		return nil
	}
	t := Table{Head: []string{"checks/s over those of the peer (min–max)"}}
	for _, callers := range columns() {
		t.Head = append(t.Head, load.Callers(callers))
	}
	for _, c := range all {
		row := []string{c.What}
		for _, callers := range columns() {
			cell := ""
			if f, ok := c.ByCallers[callers]; ok {
				cell = f.String()
			}
			row = append(row, cell)
		}
		t.Rows = append(t.Rows, row)
	}
	return t.Write(w)
}

// String is a ratio with its spread.
func (f Figure) String() string {
	return fmt.Sprintf("%s (%s–%s)", small(f.Median), small(f.Min), small(f.Max))
}
