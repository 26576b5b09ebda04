package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/bench/load"
	"github.com/ringlimit/ringlimit/bench/report"
	"github.com/ringlimit/ringlimit/bench/rival"
)

func planOf(t *testing.T, args ...string) plan {
	t.Helper()
	var o options
	cmd := o.command()
	if err := cmd.ParseFlags(args); err != nil {
		t.Fatal(err)
	}
	p, err := o.plan()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// Each number of callers gets each kind of keys.
func TestCells(t *testing.T) {
	want := []load.Cell{{Callers: 2, Keys: "one"}, {Callers: 3, Keys: "one"}, {Callers: 2, Keys: "uniform-5"}, {Callers: 3, Keys: "uniform-5"}}
	if p := planOf(t, "--callers", "2,3", "--keys", "one,uniform-5"); !slices.Equal(p.Cells, want) {
		t.Errorf("%v, want %v", p.Cells, want)
	}
}

// The loads of the default run take at most two minutes.
func TestRunIsShort(t *testing.T) {
	p, steps := planOf(t), 0
	for _, phase := range p.phases() {
		steps += len(phase.steps())
	}
	if took := time.Duration(steps) * (traffic.LeadIn + p.Slice); took > 2*time.Minute {
		t.Errorf("the loads alone take %v", took)
	}
}

func TestBadFlags(t *testing.T) {
	for _, args := range [][]string{
		{"--callers", "0"}, {"--callers", "10001"}, {"--keys", "some"}, {"--keys", ""}, {"--rounds", "0"}, {"--slice", "1ms"},
		{"--only", "("}, {"--only", "nobody"},
	} {
		var o options
		cmd := o.command()
		if err := cmd.ParseFlags(args); err != nil {
			t.Fatal(err)
		}
		if _, err := o.plan(); err == nil {
			t.Errorf("%v: no error", args)
		}
	}
}

// Each rival is in one phase, with all that it is compared with, and in the cells that the
// comparison is about.
func TestPhases(t *testing.T) {
	p, seen, in, cells := planOf(t), map[string]int{}, map[string]int{}, map[report.Place]bool{}
	for i, phase := range p.phases() {
		for _, e := range phase.Entries {
			seen[e.Name]++
			in[e.Name] = i
			for _, c := range p.cellsOf(e) {
				cells[report.Place{Rival: e.Name, Cell: c}] = true
			}
			if e.Kind != phase.Entries[0].Kind {
				t.Errorf("%s runs beside %s", e.Name, phase.Entries[0].Name)
			}
		}
	}
	for _, e := range rival.All() {
		if seen[e.Name] != 1 {
			t.Errorf("%s is in %d phases", e.Name, seen[e.Name])
		}
	}
	for _, c := range report.Comparisons() {
		for _, place := range []report.Place{c.Ours.At(64), c.Peer.At(64)} {
			if lone := place; !cells[place] {
				if lone.Callers = 1; !cells[lone] {
					t.Errorf("%s: %s runs neither with %v nor with one", c.What, place.Rival, place.Cell)
				}
			}
		}
		if in[c.Ours.Rival] != in[c.Peer.Rival] {
			t.Errorf("%s: %s does not run beside %s", c.What, c.Ours.Rival, c.Peer.Rival)
		}
	}
}

// Each rival has one turn a round in each of its cells, what is compared is done in a
// row, and not always in the same order.
func TestSteps(t *testing.T) {
	p := planOf(t, "--callers", "1,16,64,256", "--only", "^(ringlimit-forward-one|tcp-one|unary-one|redis|tcp|haproxy)$")
	turns := map[string]int{}
	orders := map[string]bool{}
	var last step
	order := ""
	for i, s := range p.steps() {
		turns[s.entry.Name]++
		if i > 0 && (s.cell != last.cell || s.round != last.round) {
			orders[order], order = true, ""
		}
		order += s.entry.Name + " "
		last = s
	}
	for _, name := range []string{"ringlimit-forward-one", "tcp-one", "unary-one", "redis", "tcp"} {
		if turns[name] != p.Rounds*len(p.Cells) {
			t.Errorf("%s has %d turns, want %d", name, turns[name], p.Rounds*len(p.Cells))
		}
	}
	if turns["haproxy"] != p.Rounds {
		t.Errorf("haproxy has %d turns, want %d", turns["haproxy"], p.Rounds)
	}
	if blocks := p.Rounds * (len(p.Cells) + 1); len(orders) < 8 || len(orders) > blocks {
		t.Errorf("%d orders in %d blocks", len(orders), blocks)
	}
}

func TestMatching(t *testing.T) {
	got, err := matching(rival.All(), "^redis")
	if err != nil || len(got) != 2 || got[0].Name != "redis" {
		t.Errorf("%v, %v", got, err)
	}
}

// A table compares what is equally far away.
func TestGroups(t *testing.T) {
	for _, g := range groups(rival.All()) {
		if first := g.Rivals[0]; len(g.Rivals) < 2 || !strings.HasPrefix(first, "ringlimit-") {
			t.Errorf("%+v: ringlimit is not compared with anything", g)
		}
	}
}

func TestVersions(t *testing.T) {
	if v := redisVersion("Redis server v=7.0.15 sha=00000000:0 malloc=jemalloc\n"); v != "7.0.15" {
		t.Errorf("%q", v)
	}
	got := listed(map[string]string{"github.com/redis/go-redis/v9": "v9.1", "redis-server": "7.0", "golang.org/x/time": "v0.16"})
	if want := "go-redis v9.1, time v0.16, redis-server 7.0"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if all := versions(t.Context(), ""); len(all) != len(compared()) {
		t.Errorf("%v: want all of %v", all, compared())
	}
}
