package node

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// manyClients returns rules whose clients are keys, networks, secrets and keys with limits of their own.
func manyClients(t *testing.T, n int) *rules.Set {
	var clients []string
	for i := range n / 4 {
		clients = append(clients,
			fmt.Sprintf(`"key%d":{"tier":"pro"}`, i),
			fmt.Sprintf(`"10.%d.%d.0/24":{"tier":"pro"}`, i/256, i%256),
			fmt.Sprintf(`"secret%d":{"tier":"pro","secret":true}`, i),
			fmt.Sprintf(`"own%d":%s`, i, window(i+1)))
	}
	const pro = `[{"name":"all","algorithm":"fixed_window","limit":5,"window":"1h"}]`
	set, err := rules.Parse("rules.json", fmt.Appendf(nil, `{"tiers":{"pro":%s},"clients":{%s}}`, pro, strings.Join(clients, ",")))
	if err != nil {
		t.Fatal(err)
	}
	return set
}

// cost is the bytes that the process has allocated, and has written to files.
type cost struct{ allocated, written int64 }

func costSoFar() cost {
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	c := cost{allocated: int64(memory.TotalAlloc)}
	counts, _ := os.ReadFile("/proc/self/io") // only on Linux
	_, written, _ := strings.Cut(string(counts), "wchar:")
	_, _ = fmt.Sscan(written, &c.written)
	return c
}

// changeEachKind writes and deletes a client of each kind, and changes a tier.
func changeEachKind(t *testing.T, n *Node, round int) {
	for id, body := range map[string][]byte{
		fmt.Sprint("new-key", round):          []byte(`{"tier":"pro"}`),
		fmt.Sprintf("192.168.%d.0/24", round): []byte(`{"tier":"pro"}`),
		fmt.Sprint("new-secret", round):       []byte(`{"tier":"pro","secret":true}`),
		fmt.Sprint("new-own", round):          window(1_000_000 + round),
	} {
		if _, err := n.PutClient(id, body, live.Precondition{}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(20 * time.Millisecond)
		check(t, n, limit.Request{Key: id, Cost: 1})
		if _, err := n.DeleteClient(id, live.Precondition{}); err != nil {
			t.Fatal(err)
		}
	}
	putLimits(t, n, "pro", window(100+round))
}

// costOfChanges has two of three nodes take changes at the same time, beside checks, scrapes and status.
func costOfChanges(t *testing.T, clients int) (spent cost) {
	bubble.Test(t, func(t *testing.T) {
		m, set, registry := newMemory(), manyClients(t, clients), meter.NewRegistry()
		var nodes []*Node
		for i := range 3 {
			cfg := m.config(t, i, set)
			cfg.Names = rules.HashedNames
			if i == 0 {
				cfg.Registry = registry
			}
			if i < 2 {
				cfg.DataDir = t.TempDir()
			}
			nodes = append(nodes, start(t, cfg))
		}
		defer stop(t, nodes...)
		settle(t, nodes...)
		time.Sleep(5 * time.Second)

		before := costSoFar()
		for round := range 3 {
			done := make(chan struct{})
			go func() {
				defer close(done)
				changeEachKind(t, nodes[0], 2*round)
			}()
			changeEachKind(t, nodes[2], 2*round+1)
			<-done
			nodes[1].Status(t.Context())
			if _, err := registry.Gather(); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		after := costSoFar()
		spent = cost{after.allocated - before.allocated, after.written - before.written}
		converge(t, time.Second, nodes...)
	})
	return spent
}

func TestTheCostOfAChangeDoesNotDependOnTheNumberOfClients(t *testing.T) {
	longtest.Skip(t)
	few, many := costOfChanges(t, 1000), costOfChanges(t, 20_000)
	t.Logf("beside 1,000 clients %+v, beside 20,000 %+v", few, many)
	if many.allocated > few.allocated*5/4 || many.written > few.written*2 {
		t.Error("the cost grows")
	}
}
