package joining

import (
	"context"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/node/discovery"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/membership/gossip"
	"github.com/ringlimit/ringlimit/owner/driver"
)

// A world is the Roster.

func (w *world) Me() membership.Member                        { return w.now().self }
func (w *world) GossipAddr() string                           { return own }
func (w *world) Others() []membership.Member                  { return slices.Clone(w.now().others) }
func (w *world) ObserveDiscovery(time.Time) discovery.Problem { return w.now().problem }

func (w *world) Join(ctx context.Context) error {
	if err := w.now().joinErr; err != nil {
		return err
	}
	<-ctx.Done()
	return ctx.Err()
}

func (w *world) Search() gossip.Search {
	f := w.now()
	f.search.Found = f.search.Found || len(f.others) > 0
	return f.search
}

// A world is the Driver.

func (w *world) Withdraw()                { w.record("withdraw") }
func (w *world) StepBack()                { w.record("step back") }
func (w *world) Fenced() bool             { return w.now().fenced }
func (w *world) Network() *driver.Network { return new(w.now().network) }
func (w *world) Patience() time.Duration  { return 0 }

func (w *world) Exchange(_ context.Context, beside ...membership.Member) error {
	var ids []membership.NodeID
	for _, m := range beside {
		ids = append(ids, m.ID)
	}
	w.record("exchange", ids)
	return w.now().exchangeErr
}

func (w *world) Serve(ctx context.Context) error {
	w.record("serve")
	f := w.now()
	if f.acquireTime > 0 {
		return timing.Sleep(ctx, f.acquireTime)
	}
	return f.serveErr
}

// A world is the Cluster.

func (w *world) InCluster(m membership.Member) bool { return !slices.Contains(w.now().strangers, m.ID) }
func (w *world) Outnumbered() bool                  { return w.now().outnumbered }
func (w *world) AnnounceSeed()                      { w.record("announce seed") }
func (w *world) LearnBirth()                        { w.record("learn birth") }

func (w *world) AdoptSeed(context.Context) {
	w.record("adopt seed")
	w.mu.Lock()
	defer w.mu.Unlock()
	w.outnumbered = false
}

// A world is the Host.

func (w *world) LoadDisk(context.Context)                      { w.record("load disk") }
func (w *world) List() *bootstrap.List                         { return new(w.now().remembered) }
func (w *world) SameDisk([]bootstrap.Node) []membership.NodeID { return w.now().sameDisk }
func (w *world) AwaitsConversion() bool                        { return false }
func (w *world) AskForBothNames()                              {}
func (w *world) BeginsWithout(missing []string)                { w.record("begin without", missing) }

func (w *world) StayingMembers() []membership.Member {
	return slices.DeleteFunc(w.Others(), func(m membership.Member) bool { return m.State == membership.Draining || !w.InCluster(m) })
}

func (w *world) FetchRules(context.Context) error {
	w.record("fetch rules")
	return w.now().rulesErr
}

func (w *world) ProgressChanged() {
	state := w.joiner.Progress().State
	name := state.String()
	if state == KeptOut {
		name = "kept out"
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.states = append(w.states, moment{time.Since(w.began), name})
}

// Write receives the log.
func (w *world) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.log.Write(line)
}

// pool is the Pool of a world.
type pool struct{ *world }

func (pool) Open(context.Context, []membership.Member) {}

func (p pool) List(ctx context.Context, m membership.Member) (bootstrap.List, error) {
	if m.ID == p.now().hanging {
		<-ctx.Done()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.asked++
	if slices.Contains(p.silent, m.ID) {
		return bootstrap.List{}, errNoAnswer
	}
	return bootstrap.List{}, nil
}

func (p pool) Reach(_ context.Context, m membership.Member) error {
	f := p.now()
	if slices.Contains(f.silent, m.ID) {
		return errNoAnswer
	}
	return f.reachErr
}
