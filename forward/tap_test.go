package forward

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

const ms = time.Millisecond

// A response is how a node answers a call.
type response struct {
	after   time.Duration
	err     error
	denies  bool
	stalled bool // the caller does not wake up at the halfway point
}

var timesOut = response{after: DefaultDeadline, err: ErrTimeout}

// A tap is a router whose peers answer as they are told to, and record their calls.
type tap struct {
	*fixture
	began  time.Time
	labels map[string]string   // by counter
	checks map[string]response // by label
	look   response

	mu    sync.Mutex
	calls []owner.Call
	looks []string
}

func newTap(t *testing.T, change func(*Config)) *tap {
	p := &tap{fixture: newFixture(t, change), began: time.Now(), labels: map[string]string{}, checks: map[string]response{}}
	p.connect(t, other, third)
	return p
}

// connect publishes a ring of three nodes, of which only the given nodes have an address.
func (p *tap) connect(t *testing.T, ids ...membership.NodeID) {
	peers := map[membership.NodeID]Peer{other: nil, third: nil}
	for _, id := range ids {
		peers[id] = tappedPeer{p, id}
	}
	p.publish(t, peers)
}

// call returns a check of a new counter, which its owner answers in the given way.
func (p *tap) call(t *testing.T, label string, ownerID, standbyID membership.NodeID, answer response) owner.Call {
	partition, _, _ := p.Locate(p.nameWithStandby(t, ownerID, standbyID))
	for i := 0; ; i++ {
		name := fmt.Appendf(nil, "%s-%d", label, i)
		if found, _, _ := p.Locate(name); found == partition {
			p.labels[string(name)] = label
			p.checks[label] = answer
			return unitOf(name, daily(t, 9))
		}
	}
}

func (p *tap) decideOne(ctx context.Context, c owner.Call) (v limit.Verdict) {
	p.Router.Decide(ctx, &c, &v)
	return v
}

func (p *tap) decideMany(ctx context.Context, calls ...owner.Call) {
	p.DecideEach(ctx, calls, func(int, *limit.Verdict, error) {})
}

// expectLooks compares the looks and corrections since its last call. Each has its counter, its node, its step, and
// the times of its start and its deadline.
func (p *tap) expectLooks(t *testing.T, what, want string) {
	t.Helper()
	time.Sleep(time.Second)
	p.mu.Lock()
	defer p.mu.Unlock()
	if got := strings.Join(p.looks, ", "); got != want {
		t.Errorf("%s: got the looks %q, want %q", what, got, want)
	}
	if p.corrections.isWaiting() {
		t.Errorf("%s: corrections are still waiting", what)
	}
	p.looks = nil
	p.began = time.Now()
}

func (p *tap) received() []owner.Call {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.calls)
}

type tappedPeer struct {
	*tap
	id membership.NodeID
}

func (tappedPeer) HeardAt() int64 { return wall() }

func (p tappedPeer) Ask(calls []owner.Call, _ bool, deadline int64, to *batch.Inbox, first int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.calls = append(p.calls, calls...)
	for i, c := range calls {
		label := p.labels[string(c.Counter)]
		r := p.checks[label]
		if c.Look {
			r = p.look
			step := map[owner.TallyStep]string{owner.TallyPeek: "peek", owner.TallyTake: "take", owner.TallyRefund: "refund"}[c.Step]
			p.looks = append(p.looks, fmt.Sprintf("%s %s %s %v-%v", label, p.id, step, time.Since(p.began), time.Unix(0, deadline).Sub(p.began)))
		}
		if remindIn := time.Duration(to.RemindAt - wall()); remindIn > 0 && remindIn < r.after && !r.stalled {
			time.AfterFunc(remindIn, to.Ring)
		}
		answer := batch.Answer{Verdict: limit.Verdict{Allowed: true, Limit: 9, Remaining: 8, ResetAfter: time.Hour}, Err: r.err}
		if r.denies {
			answer.Verdict = limit.Verdict{Limit: 9, RetryAfter: time.Hour, ResetAfter: time.Hour}
		}
		time.AfterFunc(r.after, func() {
			to.Put(first+i, &answer)
			to.Ring()
		})
	}
}
