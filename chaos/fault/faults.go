package fault

// ClockVariable is the environment variable that says by how many seconds the wall clock of the
// build named clock is ahead. The kernel has one wall clock for all processes.
const ClockVariable = "CHAOS_CLOCK_AHEAD"

// faults lists the planted faults. Except for the last two, each has a scenario in chaos/convict that must detect it.
var faults = []Fault{
	{"merge", []Edit{{ // what is sent to a new owner is not merged
		File: "owner/transfer/acquirereply.go",
		Old:  "c.take(part.Partition, &part.Chunk)\n",
		New:  "\n",
	}}},
	{"freeze", []Edit{{ // a node that gives a partition away decides on meanwhile
		File: "owner/transfer/release.go",
		Old:  "c.setPhase(p, owner.Released)\n",
		New:  "pt.phase = owner.Released // the table is not told\n",
	}}},
	{"add", []Edit{{ // what comes twice counts twice
		File: "owner/import.go",
		Old:  "merged := rule.Merge(own, state, now)\n",
		New: `if rule.Algorithm == limit.FixedWindow {
		own.C += state.C
	}
	merged := rule.Merge(own, state, now)
`,
	}}},
	{"fence", []Edit{{ // a node that stood still goes on deciding
		File: "owner/transfer/fence.go",
		Old:  "func (c *Core) DecideUntil() int64 {\n",
		New: `func (c *Core) DecideUntil() int64 {
	if c != nil {
		return neverThis
	}
`,
	}}},
	{"standby", []Edit{{ // copies lie beside the node that will own the partition
		File: "owner/transfer/placement.go",
		Old:  "return c.placement().standbys[p]",
		New: `others := c.placement().candidates
	if len(others) == 0 {
		return ""
	}
	return others[(slices.Index(others, c.placement().standbys[p])+1)%len(others)]`,
	}}},
	{"ack", []Edit{{ // an acknowledgement that was lost is not asked for again
		File: "owner/transfer/offer.go",
		Old:  "case pt.phase == owner.Released && !c.lacksRecipient(pt):\n",
		New: `case pt.phase == owner.Released:
		return ""
	case pt.phase == owner.Released && !c.lacksRecipient(pt):
`,
	}}},
	{"time", []Edit{ // a state travels as a moment of its sender's clock
		{
			File: "owner/export.go",
			Old:  `import "slices"`,
			New: `import "slices"

import (
	"golang.org/x/sys/unix"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// monotonic is this machine's clock, which no other machine shares.
func monotonic(rule *algorithm.Rule) int64 {
	var t unix.Timespec
	if rule.Algorithm != limit.TokenBucket || unix.ClockGettime(unix.CLOCK_MONOTONIC, &t) != nil {
		return 0
	}
	return t.Nano()
}`,
		},
		{
			File: "owner/export.go",
			Old:  "e.State = rule.Ship(state, now)",
			New: `e.State = rule.Ship(state, now)
	e.State.A += monotonic(rule)`,
		},
		{
			File: "owner/import.go",
			Old:  "state := e.Rule.Receive(e.State, now)",
			New: `shipped := e.State
	shipped.A -= monotonic(e.Rule)
	state := e.Rule.Receive(shipped, now)`,
		},
	}},
	{"evict", []Edit{ // counters in use make room for new ones
		{
			File: "owner/room.go",
			Old:  "if !t.roomNow(p, now, c, state) {",
			New:  "if !t.roomNow(p, now, c, state) && !t.evict(p, c.ID, c.Counter, shapeOf(state)) {",
		},
		{
			File: "owner/room.go",
			Old:  "// create makes a counter.",
			New: `// evict drops counters from the new one's segment, in the order of their IDs, until
// there is room for it. If the segment is empty before that, it exceeds the bound.
func (t *Table) evict(p *partition, id ID, name []byte, log block) bool {
	for s := p.segment(id.Lo); s != nil && s.slots.used > 0; s = p.segment(id.Lo) {
		i := s.slots.from(max(s.next, s.low))
		if i == len(s.slots.at) {
			s.next = 0
			continue
		}
		s.next = s.slots.at[i].id.Lo + 1
		t.drop(p, position{s, i})
		t.layout.compact(p, s)
		if t.layout.makeRoom(p, id, name, log, withinBound) {
			return true
		}
	}
	return t.layout.makeRoom(p, id, name, log, beyondBound)
}

// create makes a counter.`,
		},
	}},
	{"parts", []Edit{{ // each region takes the whole limit for its part
		File: "internal/region/parts.go",
		Old:  "is.rule = whole.WithPart(is.own)\n",
		New:  "is.rule = whole\n",
	}}},
	{"early", []Edit{{ // a part grows as soon as all regions have the list, and not a window later
		File: "internal/region/history.go",
		Old:  "e.Until == 0 || e.Until > since",
		New:  "e.Until == 0",
	}}},
	{"silent", []Edit{{ // requesters do not say what they hold when a partition moves
		File: "internal/hold/report.go",
		Old:  "{ return r.List(partition, now).Holds }",
		New:  "{ return nil }",
	}}},
	{"immortal", []Edit{{ // the holds of a node that is gone stay
		File: "internal/hold/requesters.go",
		Old:  "return max(r.heard, l.Heard), goneAfter",
		New:  "return now, goneAfter",
	}}},
	{"shares", []Edit{{ // the fallback uses the node's share, although a replica knows the count
		File: "owner/tallies.go",
		Old:  "p.complete = p.phase != None\n",
		New:  "p.complete = false\n",
	}, {
		File: "owner/tallies.go",
		Old:  "to == Holding || p.complete && to != None\n",
		New:  "to == Holding\n",
	}}},
	{"links", []Edit{{ // nodes never notice a broken link
		File: "owner/links/links.go",
		Old:  "l.state = broken\n",
		New:  "l.state = suspect\n",
	}}},
	{"takeover", []Edit{{ // both sides of a network partition take over at once
		File: "owner/transfer/split.go",
		Old:  "func (c *Core) mustPostpone(p int) bool {\n",
		New: `func (c *Core) mustPostpone(p int) bool {
	if c != nil {
		return false
	}
`,
	}}},
	{"young", []Edit{{ // the pods of a new release keep each other's replicas
		File: "ring/cohort.go",
		Old:  "cohorts := byNode(r.nodes, cohortOf)\n",
		New:  "cohorts := byNode(r.nodes, func(membership.NodeID) int { return 0 })\n",
	}}},
	{"ring", []Edit{{ // no fault, but another program: a cluster must not take it in
		File: "ring/params.go",
		Old:  "Params{Partitions: 1024,",
		New:  "Params{Partitions: 512,",
	}}},
	{"clock", []Edit{ // no fault either: the harness sets its wall clock
		{
			File: "$GOROOT/src/time/time.go",
			Old:  `	"math/bits"`,
			New: `	"math/bits"
	"syscall"`,
		},
		{
			File: "$GOROOT/src/time/time.go",
			Old:  "	sec, nsec, mono := runtimeNow()",
			New: `	sec, nsec, mono := runtimeNow()
	sec += wallAhead`,
		},
		{
			File: "$GOROOT/src/time/time.go",
			Old:  "// Now returns the current local time.",
			New: `var wallAhead = func() int64 {
	seconds, _ := syscall.Getenv("` + ClockVariable + `")
	ahead, sign := int64(0), int64(1)
	for i := range len(seconds) {
		if seconds[i] == '-' {
			sign = -1
		} else {
			ahead = ahead*10 + int64(seconds[i]-'0')
		}
	}
	return sign * ahead
}()

// Now returns the current local time.`,
		},
	}},
}
