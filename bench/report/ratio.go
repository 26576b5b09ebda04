package report

import (
	"io"
	"strings"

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

const many, one = "uniform-10k", "one"

// Comparisons are the ratios in docs/internals/benchmarks.md.
func Comparisons() []Comparison {
	over := func(ours, peer, what string) Comparison {
		return Comparison{what, Side{ours, many}, Side{peer, many}}
	}
	return []Comparison{
		over("ringlimit-forward-one", "unary-one", "forwarded check, one owner / unary gRPC"),
		over("ringlimit-forward-one", "tcp-one", "forwarded check, one owner / bare TCP with the same batching"),
		over("ringlimit-forward-one", "redis", "forwarded check, one owner / Redis, a script for each check"),
		over("ringlimit-forward-one", "redis-pipelined", "forwarded check, one owner / Redis, scripts in pipelines"),
		over("ringlimit-forward", "unary", "forwarded check, two owners / unary gRPC"),
		over("ringlimit-forward", "tcp", "forwarded check, two owners / bare TCP with the same batching"),
		over("ringlimit-client", "gubernator", "`client/` into three nodes / gubernator's client"),
		over("ringlimit-client", "mesh", "`client/` into three nodes / a mesh of unary gRPC"),
		over("ringlimit-grpc", "gubernator", "unary gRPC `Check` into three nodes / gubernator's client"),
		over("ringlimit-caddy", "caddy", "Caddy whose module asks three nodes / nobody"),
		over("ringlimit-caddy-node", "caddy", "Caddy that is the only node / that asks nobody"),
		over("ringlimit-haproxy", "haproxy", "HAProxy that asks three nodes by SPOE / nobody"),
		over("ringlimit-forward-sync", "ringlimit-forward", "`durability: sync` / `none`"),
		{"all checks for one key / for any of 10,000", Side{"ringlimit-forward", one}, Side{"ringlimit-forward", many}},
	}
}

// Compare writes a table with a column for each number of callers. It leaves out what was not run.
func (r *Results) Compare(w io.Writer, all []Comparison, callers []int) error {
	t := Table{Head: []string{"checks/s over those of the peer (min–max)"}}
	for _, n := range callers {
		t.Head = append(t.Head, load.Callers(n))
	}
	for _, c := range all {
		var cells []string
		for _, n := range callers {
			cells = append(cells, r.against(c.Ours.At(n), c.Peer.At(n)))
		}
		if strings.Join(cells, "") != "" {
			t.Rows = append(t.Rows, append([]string{c.What}, cells...))
		}
	}
	return t.Write(w)
}
