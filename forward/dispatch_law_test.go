package forward

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// journey is how calls that are joined, or a single one, fare with the node that is asked.
type journey struct {
	there, back time.Duration // they travel, and their answers; of this very node: the answers come late
	lost        bool          // they do not arrive
	answerLost  bool
	lacksRule   bool
	hint        membership.NodeID // whom the node names if it does not hold a counter
}

// world is drawn: which nodes hold the counters, from when on, and how calls fare.
type world struct {
	moves    []move
	journeys []journey
	requests []request3
}

type move struct {
	nodes []membership.NodeID
	after time.Duration
	known time.Duration // so much later the router hears of it
}

// request3 is made by one of the router's three methods.
type request3 struct {
	after  time.Duration
	method int    // Decide, DecideAll or DecideEach
	full   []bool // for each call: its limit is used up
	shadow []bool
	deny   bool // on_failure
}

func drawWorld(t *rapid.T) (w world) {
	ms := func(most int64, what string) time.Duration {
		return time.Duration(rapid.Int64Range(0, most).Draw(t, what)) * time.Millisecond
	}
	seldom := func(what string) bool { return rapid.IntRange(0, 7).Draw(t, what) == 0 }
	for i := range rapid.IntRange(1, 3).Draw(t, "moves") {
		m := move{nodes: rapid.SliceOfNDistinct(rapid.SampledFrom([]membership.NodeID{self, other, third}), 1, 3, rapid.ID).Draw(t, "nodes")}
		if i > 0 {
			m.after, m.known = ms(60, "after"), ms(20, "known")
		}
		w.moves = append(w.moves, m)
	}
	for range 8 {
		w.journeys = append(w.journeys, journey{
			ms(10, "there"), ms(10, "back"), seldom("lost"), seldom("answer lost"), seldom("lacks rule"),
			rapid.SampledFrom([]membership.NodeID{"", self, other, third, "e"}).Draw(t, "hint"),
		})
	}
	for range rapid.IntRange(1, 6).Draw(t, "requests") {
		n := rapid.IntRange(1, 4).Draw(t, "calls")
		r := request3{ms(80, "when"), rapid.IntRange(0, 2).Draw(t, "method"), make([]bool, n), make([]bool, n), rapid.Bool().Draw(t, "deny")}
		for i := range n {
			r.full[i], r.shadow[i] = seldom("full"), seldom("shadow")
		}
		w.requests = append(w.requests, r)
	}
	return w
}

// cluster is a router and the nodes that it asks. Each call has a counter of its own.
type cluster struct {
	*fixture
	world
	mu      sync.Mutex
	holders func(partition int) membership.NodeID
	full    map[string]bool
	asked   map[string]int  // how often
	charged map[string]int  // at the moment: 0 or 1
	decided map[string]bool // an owner's verdict has reached the router
	doubt   map[string]bool // the router cannot know whether the call is charged
	kept    int             // calls that the router could not give back
	parked  map[owner.Late]bool
	wrong   string
}

// simulated is one of the nodes.
type simulated struct {
	*cluster
	id membership.NodeID
}

func (k *cluster) fare(c *owner.Call) journey {
	k.mu.Lock()
	defer k.mu.Unlock()
	name := string(c.Counter)
	k.asked[name]++
	return k.journeys[(int(c.ID.Lo%8)+k.asked[name])%len(k.journeys)]
}

// decide is what an owner does: all or none of the calls, once.
func (n simulated) decide(calls []owner.Call, hint membership.NodeID) []owner.Result {
	n.mu.Lock()
	defer n.mu.Unlock()
	results, refused := make([]owner.Result, len(calls)), false
	for i := range calls {
		if n.holders(calls[i].Partition) != n.id {
			fail(results, &transfer.NotMine{Hint: hint})
			return results
		}
		full := n.full[string(calls[i].Counter)]
		results[i].Verdict.Allowed = !full
		refused = refused || full && !(len(calls) > 1 && calls[i].Shadow)
	}
	for i := range calls {
		name, step := string(calls[i].Counter), 0
		switch {
		case calls[i].Mode == algorithm.Refund:
			results[i].Verdict.Allowed, step = true, -1
		case calls[i].Mode == algorithm.Take && !refused && results[i].Verdict.Allowed:
			results[i].Taken, step = true, 1
		}
		if n.charged[name] += step; n.charged[name] < 0 || n.charged[name] > 1 {
			n.wrong = fmt.Sprintf("%s is charged %d times", name, n.charged[name])
		}
	}
	return results
}

// note has the world know what the router hears; heard says that it hears these results.
func (k *cluster) note(calls []owner.Call, results []owner.Result, heard bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for i := range calls {
		name := string(calls[i].Counter)
		if calls[i].Mode != algorithm.Refund && results[i].Err == nil && heard {
			k.decided[name] = true
		}
		k.doubt[name] = k.doubt[name] || !heard && (results[i].Taken || calls[i].Mode == algorithm.Refund)
	}
}

// Ask has the calls travel.
func (n simulated) Ask(calls []owner.Call, rules bool, deadline int64, to *batch.Inbox, first int) {
	calls = copiedCalls(calls)
	for i, end := 0, 0; i < len(calls); i = end {
		end = owner.GroupEnd(calls, i)
		go n.serve(calls[i:end], rules, deadline, func(k int, a *batch.Answer) { to.Put(first+i+k, a); to.Ring() })
	}
}

func (n simulated) serve(calls []owner.Call, rules bool, deadline int64, answer func(int, *batch.Answer)) {
	j := n.fare(&calls[0])
	inTime := wall()+int64(j.there+j.back) < deadline && !j.lost && !j.answerLost
	if !inTime {
		why, in := ErrTimeout, time.Duration(deadline-wall())
		if broken := j.there + j.back; broken < in {
			why, in = ErrUnreachable, broken
		}
		time.AfterFunc(in, func() {
			for i := range calls {
				answer(i, &batch.Answer{Err: why})
			}
		})
	}
	time.Sleep(j.there)
	results := make([]owner.Result, len(calls))
	switch {
	case j.lost:
		fail(results, ErrTimeout)
	case j.lacksRule && !rules:
		fail(results, ErrUnknownRule)
	default:
		results = n.decide(calls, j.hint)
	}
	n.note(calls, results, inTime)
	if !inTime {
		return
	}
	time.Sleep(j.back)
	for i, r := range results {
		answer(i, &batch.Answer{Verdict: r.Verdict, Err: r.Err})
	}
}

// Decide leaves every call to DecideFrame.
func (n simulated) Decide(int64, *owner.Call, *limit.Verdict) (*batch.Inbox, error) {
	return nil, owner.ErrNotHolder
}

// DecideFrame has replicas that are late, and calls that wait for their partition.
func (n simulated) DecideFrame(_, deadline int64, calls []owner.Call, results []owner.Result, late owner.Late, frame uint64) {
	calls = copiedCalls(calls)
	for i, end := 0, 0; i < len(calls); i = end {
		end = owner.GroupEnd(calls, i)
		group, j := calls[i:end], n.fare(&calls[i])
		inTime := wall()+int64(j.there) < deadline && !j.answerLost
		copy(results[i:end], n.decide(group, j.hint))
		switch r := &results[i]; {
		case deadline <= wall(): // only a look, unless this node refuses
			n.note(group, results[i:end], owner.Refused(group, results[i:end]))
		case r.Err != nil && len(group) == 1 && inTime:
			*r = owner.Result{Err: owner.ErrLater}
			n.park(true, late)
			time.AfterFunc(j.there, func() {
				if n.park(false, late) {
					r := n.decide(group, j.hint)
					n.note(group, r, true)
					late.Answer(frame, i, r[0])
				}
			})
		case r.Err == nil && group[0].Mode == algorithm.Take && j.there > 0:
			for k := i; k < end; k++ {
				n.note(calls[k:k+1], results[k:k+1], inTime || !results[k].Taken)
				if r := results[k]; r.Taken {
					results[k].Err = owner.ErrLater
					if inTime {
						time.AfterFunc(j.there, func() { late.Answer(frame, k, r) })
					}
				}
			}
		default:
			n.note(group, results[i:end], true)
		}
	}
}

// park says whether calls of late were waiting.
func (k *cluster) park(waits bool, late owner.Late) (waited bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	waited = k.parked[late]
	k.parked[late] = waits || waited
	return waited
}

// Cancel implements Local.
func (n simulated) Cancel(_ int, late owner.Late) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.parked, late)
}

func newCluster(t *testing.T, w world) *cluster {
	k := &cluster{
		world: w, full: map[string]bool{}, asked: map[string]int{}, charged: map[string]int{},
		decided: map[string]bool{}, doubt: map[string]bool{}, parked: map[owner.Late]bool{},
	}
	k.fixture = newFixture(t, func(c *Config) { c.Local = simulated{k, self} })
	begun := false // k.holders would tell, but a timer may be setting it
	for _, m := range w.moves {
		r := ringOf(t, m.nodes...)
		moved := func() {
			k.mu.Lock()
			defer k.mu.Unlock()
			k.holders = func(p int) membership.NodeID { return r.Nodes()[r.Owner(p)] }
		}
		publish := func() {
			k.Publish(r, self, func(id membership.NodeID) Peer {
				if id == "e" {
					return nil
				}
				return simulated{k, id}
			})
		}
		if m.after == 0 && !begun {
			begun = true
			moved()
			publish()
			continue
		}
		time.AfterFunc(m.after, moved)
		time.AfterFunc(m.after+m.known, publish)
	}
	return k
}

// perform makes a request, and says what its verdicts do not agree with.
func (k *cluster) perform(t *testing.T, n int, r request3) {
	time.Sleep(r.after)
	calls, verdicts := make([]owner.Call, len(r.full)), make([]limit.Verdict, len(r.full))
	for i := range calls {
		rule := withFailure(tokens(t, 10), map[bool]limit.OnFailure{true: limit.FailDeny, false: limit.FailAllow}[r.deny])
		rule.Shadow = r.shadow[i] && r.method == 1 && len(calls) > 1
		calls[i].Charge = unit(fmt.Appendf(nil, "%d-%d", n, i), rule)
		k.mu.Lock()
		k.full[string(calls[i].Counter)] = r.full[i]
		k.mu.Unlock()
	}
	charges, began, told := copiedCalls(calls), wall(), 0
	switch r.method {
	case 0:
		for i := range calls[:1] {
			_, told = k.Router.Decide(context.Background(), &calls[i], &verdicts[i]), 1
		}
		charges = charges[:1]
	case 1:
		_, told = k.DecideAll(context.Background(), calls, verdicts), len(calls)
	case 2:
		k.DecideEach(context.Background(), calls, func(i int, v *limit.Verdict, _ error) { verdicts[i], told = *v, told+1 })
	}
	took := wall() - began
	time.Sleep(time.Second) // refunds, and what was on its way
	k.mu.Lock()
	defer k.mu.Unlock()
	if told != len(charges) || took > int64(DefaultDeadline) {
		k.wrong = fmt.Sprintf("request %d: %d answers to %d calls after %v", n, told, len(charges), time.Duration(took))
	}
	if why := k.judge(charges, verdicts, r.method == 1); why != "" {
		k.wrong = fmt.Sprintf("request %d: %s", n, why)
	}
}

func (k *cluster) judge(charges []owner.Call, verdicts []limit.Verdict, together bool) string {
	refused := false
	for i := range charges {
		refused = refused || together && !verdicts[i].Allowed && !charges[i].Rule.Shadow
	}
	for i := range charges {
		name, v := string(charges[i].Counter), &verdicts[i]
		fellBack := v.Source == limit.SourceFallback
		want := 0
		if v.Allowed && !refused && !fellBack {
			want = 1
		}
		switch n := k.charged[name]; {
		case fellBack == k.decided[name]:
			return fmt.Sprintf("%s: %+v; an owner has decided: %v", name, *v, k.decided[name])
		case !fellBack && v.Allowed == k.full[name]:
			return fmt.Sprintf("%s: %+v is not its owner's word", name, *v)
		case n > want && !k.doubt[name] && k.kept < k.witness.counts()[LostRefund]:
			k.kept++ // its refund found no owner in time, and the router knows it
		case n != want && !(n > want && k.doubt[name]):
			return fmt.Sprintf("%s is charged %d, want %d: %+v, refused %v", name, n, want, *v, refused)
		}
	}
	return ""
}

// Law: whatever becomes of calls and answers, and whoever holds the counters meanwhile, no
// call is ever charged twice, nor given back what was not taken. In the end just that is
// charged which an owner has admitted in a request that was admitted, but for calls whose
// answer or refund was lost. on_failure answers if, and only if, no owner's verdict came.
func TestLawRound(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		w := drawWorld(rt)
		var wrong string
		bubble.Test(t, func(t *testing.T) {
			k := newCluster(t, w)
			var callers sync.WaitGroup
			for n, r := range w.requests {
				callers.Go(func() { k.perform(t, n, r) })
			}
			callers.Wait()
			k.End(context.Background())
			wrong = k.wrong
		})
		if wrong != "" {
			rt.Fatal(wrong)
		}
	})
}
