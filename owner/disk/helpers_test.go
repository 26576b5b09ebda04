package disk

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// start is when tests begin: away from the boundary of any usual window.
const start = int64(1_700_000_007_000_000_000)

const (
	partitions = 8
	seed       = owner.Seed(7)
)

func partitionOf(hash uint64) int { return int(hash % partitions) }

// node is what a Disk serves: a table and its clocks.
type node struct {
	t        testing.TB
	dir      string
	table    *owner.Table
	disk     *Disk
	clusters []string
	now      int64 // by the node's clock
	wall     int64 // by the system's
	log      logs
	observed
}

type observed struct {
	mu       sync.Mutex
	counters int
	bytes    int64 // written in all
	size     int64
	damaged  int
	failing  []bool
}

func (o *observed) DiskWritten(counters int, bytes, size int64, _ time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.counters += counters
	o.bytes += bytes
	o.size = size
}

func (o *observed) DiskDamaged(parts int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.damaged += parts
}

func (o *observed) DiskFailing(failing bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.failing = append(o.failing, failing)
}

// newNode is a process that starts on a data directory. Its clocks show the same time.
func newNode(t testing.TB, dir string, now int64) *node {
	n := &node{t: t, dir: dir, now: now, wall: now}
	n.table = owner.NewTable(owner.Config{Partitions: partitions, Now: func() int64 { return n.now }})
	for p := range partitions {
		n.table.SetPhase(p, owner.Holding)
	}
	n.disk = New(Config{
		DataDir: dir, Node: "a", Boot: "1",
		Clusters: func() []string { return n.clusters },
		Table:    n.table, Partitions: partitions, Partition: partitionOf, Seed: owner.NewSharedSeed(seed),
		Keep: func(p int, at int64, entries []owner.Entry) {
			names := 0
			for i := range entries {
				names += len(entries[i].Name)
			}
			n.table.Expect(p, len(entries), names)
			if err := n.table.Import(p, at, entries); err != nil {
				t.Errorf("partition %d: %v", p, err)
			}
		},
		Now: func() int64 { return n.now }, Observer: n, Logger: slog.New(slog.NewTextHandler(&n.log, nil)),
	})
	n.disk.wall = func() int64 { return n.wall }
	return n
}

// started is a node that has read what there is.
func started(t testing.TB, dir string, now int64) *node {
	n := newNode(t, dir, now)
	n.disk.Load(t.Context())
	return n
}

// restarted is the same some time later, with the same cluster.
func (n *node) restarted(after time.Duration) *node {
	next := newNode(n.t, n.dir, n.now+int64(after))
	next.clusters = n.clusters
	next.disk.Load(n.t.Context())
	return next
}

// kill ends the process: the system gives the lock back.
func (n *node) kill() { n.disk.close() }

// step is a checkpoint.
func (n *node) step() { n.disk.step(n.t.Context()) }

func (n *node) charge(name string, r *algorithm.Rule, cost int64) limit.Verdict {
	n.t.Helper()
	return n.ask(name, r, cost, algorithm.Take)
}

// left is what remains of a counter.
func (n *node) left(name string, r *algorithm.Rule) int64 {
	return n.ask(name, r, 1, algorithm.Peek).Remaining
}

func (n *node) ask(name string, r *algorithm.Rule, cost int64, mode algorithm.Mode) (v limit.Verdict) {
	n.t.Helper()
	c := owner.Call{Charge: algorithm.Charge{Counter: []byte(name), Rule: r, Cost: cost, Mode: mode}}
	c.ID = n.disk.cfg.Seed.ID(c.Counter)
	c.Partition = partitionOf(c.ID.Hi)
	if err := n.table.Decide(n.now, &c, &v); err != nil {
		n.t.Fatal(err)
	}
	return v
}

func (n *node) files() map[string]int64 {
	n.t.Helper()
	all := map[string]int64{}
	found, err := os.ReadDir(filepath.Join(n.dir, folder))
	if err != nil {
		n.t.Fatal(err)
	}
	for _, f := range found {
		info, err := f.Info()
		if err != nil {
			n.t.Fatal(err)
		}
		all[f.Name()] = info.Size()
	}
	return all
}

// logs is what a node has logged.
type logs struct {
	mu   sync.Mutex
	text string
}

func (l *logs) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text += string(b)
	return len(b), nil
}

func rule(t testing.TB, a limit.Algorithm, n int64, window time.Duration) *algorithm.Rule {
	t.Helper()
	spec := limit.Spec{Algorithm: a, Limit: n, Window: window}
	if a == limit.LeakyBucket {
		spec.Burst = n
	}
	r, err := algorithm.NewRule(spec)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func (l *logs) has(text string) bool { return l.count(text) > 0 }

func (l *logs) count(text string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.text, text)
}

func (o *observed) isFailing() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.failing) > 0 && o.failing[len(o.failing)-1]
}
