package joining

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/membership"
)

func TestWhichNodesWouldShrinkTheCluster(t *testing.T) {
	members := func(count int, memory uint16, state membership.State) []membership.Member {
		return slices.Repeat([]membership.Member{{Owner: true, State: state, Memory: memory}}, count)
	}
	owners := func(count int, memory uint16) []membership.Member { return members(count, memory, membership.Serving) }
	for name, tt := range map[string]struct {
		memory  uint16
		others  []membership.Member
		shrinks bool
	}{
		"a job":                      {8, owners(2, 64), true},
		"a job beside one instance":  {32, owners(1, 64), true},
		"three jobs":                 {8, slices.Concat(owners(2, 64), members(2, 8, membership.Joining)), true},
		"a job during a rollout":     {32, slices.Concat(owners(2, 64), members(4, 64, membership.Joining)), true},
		"enough smaller pods":        {32, slices.Concat(owners(2, 64), members(2, 32, membership.Joining)), false},
		"a slightly smaller machine": {980, owners(20, 1000), false},
		"the same memory":            {64, owners(2, 64), false},
		"explicit settings":          {8, owners(2, 0), false},
		"the owners leave":           {8, members(2, 64, membership.Draining), false},
	} {
		if ratio, larger := capacityKept(tt.memory, tt.others); costsTooMuch(ratio, larger) != tt.shrinks {
			t.Errorf("%s: the cluster keeps %.2f of its capacity", name, ratio)
		}
	}
}

func sized(mebibytes uint16) change { return func(w *world) { w.self.Memory = mebibytes } }

// owners makes the other members serve, with so much memory.
func owners(mebibytes ...uint16) change {
	others := fleet(len(mebibytes), serving)
	for i := range others {
		others[i].Memory = mebibytes[i]
	}
	return members(others...)
}

func TestWhenANodeIsASpare(t *testing.T) {
	small, job := sized(8), all(sized(8), owners(64, 64))
	drain := func(w *world) {
		w.others = slices.Clone(w.others)
		for i := range w.others {
			w.others[i].State = membership.Draining
		}
	}
	tell(t, map[string]story{
		"a small job":                        {settings: elastic, given: job, states: "0s serving", roles: "none", logs: map[string]int{"only forwards": 1}},
		"a fixed cluster":                    {given: job, roles: "0s serve"},
		"a forwarder":                        {settings: elastic, given: all(job, forwards), roles: "0s serve"},
		"an explicit setting":                {settings: elastic, given: all(job, sized(0)), roles: "0s serve"},
		"it keeps the only owner's replicas": {settings: elastic, given: all(sized(54), owners(64)), roles: "0s serve"},
		"one owner leaves":                   {settings: elastic, given: job, then: at{20: owners(64)}, roles: "none"},
		"the owners crash":                   {settings: elastic, given: job, then: at{20: owners()}, states: "0s serving", roles: "20s serve"},
		"the owners drain":                   {settings: elastic, given: job, then: at{20: drain}, roles: "20s serve"},
		"it started first":                   {settings: elastic, given: small, then: at{20: owners(64, 64)}, states: "0s serving", roles: "0s serve, 51s step back"},
		"one larger owner has no replicas":   {settings: elastic, given: small, then: at{20: owners(64)}, roles: "0s serve"},
		"it costs too little to step back":   {settings: elastic, given: sized(40), then: at{20: owners(64, 64)}, roles: "0s serve"},
		"a larger owner restarts": {
			settings: elastic, given: small, then: at{20: owners(64, 64), 40: owners(64), 45: owners(64, 64)},
			roles: "0s serve, 76s step back",
		},
		"it returns": {
			settings: elastic, given: small, then: at{20: owners(64, 64), 100: owners()},
			roles: "0s serve, 51s step back, 100s serve",
		},
		"it cannot take over": {
			settings: elastic, given: job, then: at{20: all(owners(), func(w *world) { w.serveErr = errNoAnswer })},
			states: "0s serving, 20s refused",
		},
	})
}

// Whatever the members do, a node owns counters as soon as no larger node does, so the cluster always has an owner.
// And counters do not move to and fro: the node changes its role at most once for each change of members.
func TestASpareTakesOverAtOnceAndRolesSettle(t *testing.T) {
	longtest.Checks(t, 50)
	memory := rapid.SampledFrom([]uint16{8, 16, 32, 54, 60, 64})
	rapid.Check(t, func(rt *rapid.T) {
		self := memory.Draw(rt, "memory")
		steps := rapid.SliceOfN(rapid.SliceOfN(memory, 0, 4), 1, 5).Draw(rt, "owners")
		var spare []bool
		var changes []int
		bubble.Test(t, func(*testing.T) {
			w := start(elastic, sized(self), owners(steps[0]...))
			defer w.stop()
			w.detach()
			for _, step := range steps {
				before := len(w.roles())
				w.pass(time.Millisecond) // between two regular checks
				w.apply(owners(step...))
				roles := w.roles()
				spare = append(spare, len(roles) == 0 || roles[len(roles)-1].what != "serve" || w.joiner.IsSpare())
				w.pass(100 * time.Second)
				changes = append(changes, len(w.roles())-before)
			}
		})
		for i, step := range steps {
			hasLarger := slices.ContainsFunc(step, func(other uint16) bool { return other > self })
			if spare[i] && !hasLarger || changes[i] > 1 {
				rt.Fatalf("beside %v, the node is a spare: %v, and changes its role %d times", step, spare[i], changes[i])
			}
		}
	})
}
