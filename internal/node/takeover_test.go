package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

func TestFullNodesTakeOverWithinTheirMemory(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		const memory = 1 << 20
		once := rules.Rule{Name: "once", Algorithm: limit.FixedWindow, Limit: 1, Window: 100_000 * time.Hour, OnFailure: limit.FailDeny}
		set := rulestest.MustNew(rules.Tier("default", once))
		m := newMemory()
		var nodes []*Node
		for i := range 3 {
			cfg := m.config(t, i, set)
			cfg.Memory = memory
			nodes = append(nodes, start(t, cfg))
		}
		survivors := nodes[:2]
		defer stop(t, survivors...)
		settle(t, nodes...)

		var usedUp []limit.Request
		for i, refused := 0, 0; refused < 300; i++ {
			req := limit.Request{Key: fmt.Sprint(i, strings.Repeat("k", 500))} // long keys fill the memory quickly
			if check(t, nodes[0], req).Allowed {
				usedUp = append(usedUp, req)
			} else {
				refused++
			}
		}
		warns := func(p status.Problem) bool { return strings.Contains(fmt.Sprint(p), "Counter memory is full") }
		if problems := nodes[0].Status(t.Context()).Problems; !slices.ContainsFunc(problems, warns) {
			t.Errorf("status does not warn: %v", problems)
		}

		stop(t, nodes[2])
		settle(t, survivors...)
		time.Sleep(time.Second)
		for _, n := range survivors {
			if s := n.table.Stats(); s.Counters != int64(len(usedUp)) || s.Bytes > memory || s.Bytes < memory*2/3 {
				t.Errorf("%s has %d of %d counters in %d of %d bytes", n.Name(), s.Counters, len(usedUp), s.Bytes, memory)
			}
		}
	})
}
