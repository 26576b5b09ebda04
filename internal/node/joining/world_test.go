package joining

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/node/discovery"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/membership/gossip"
	"github.com/ringlimit/ringlimit/owner/driver"
)

// The gossip addresses of the node under test, and of two others.
const own, first, second = "10.0.0.1:7703", "10.0.0.2:7703", "10.0.0.3:7703"

var errNoAnswer = errors.New("no answer")

// A world is a Joiner with fakes of everything around it. A test sets the facts, and reads what the Joiner has done.
type world struct {
	joiner     *Joiner
	began      time.Time
	background sync.WaitGroup

	mu sync.Mutex
	facts
	calls  []moment // that change the node
	states []moment
	asked  int // how often a member was asked for its list
	log    strings.Builder
}

// facts are what the fakes answer.
type facts struct {
	self       membership.Member
	others     []membership.Member
	remembered bootstrap.List
	sameDisk   []membership.NodeID
	search     gossip.Search
	problem    discovery.Problem
	network    driver.Network

	silent    []membership.NodeID // members that do not answer
	hanging   membership.NodeID   // a silent member whose silence takes time
	strangers []membership.NodeID // members of another cluster

	fenced, outnumbered bool
	acquireTime         time.Duration

	joinErr, reachErr, exchangeErr, rulesErr, serveErr error
}

// A moment is something that happened, with the time since the start.
type moment struct {
	at   time.Duration
	what string
}

func describe(moments []moment) string {
	var all []string
	for _, m := range moments {
		all = append(all, fmt.Sprint(m.at.Seconds(), "s ", m.what))
	}
	return strings.Join(all, ", ")
}

// A change alters the facts.
type change func(*world)

func all(changes ...change) change {
	return func(w *world) {
		for _, c := range changes {
			c(w)
		}
	}
}

func members(others ...membership.Member) change { return func(w *world) { w.others = others } }
func silent(ids ...membership.NodeID) change     { return func(w *world) { w.silent = ids } }
func reach(err error) change                     { return func(w *world) { w.reachErr = err } }
func forwards(w *world)                          { w.self.Owner = false }
func begin(w *world)                             { w.joiner.Begin() }

func hangs(id membership.NodeID) change {
	return all(silent(id), func(w *world) { w.hanging = id })
}

// addresses sets the results of the join addresses.
func addresses(errs map[string]error) change {
	return func(w *world) { w.search.Errors, w.search.Listed = errs, slices.Sorted(maps.Keys(errs)) }
}

func firstFails(err error) change { return addresses(map[string]error{first: err}) }

// waiting returns an owner that started after the node under test, and does not serve.
func waiting(id membership.NodeID) membership.Member {
	return membership.Member{ID: id, Boot: 3, Owner: true, State: membership.Joining, Peer: string(id) + ":7702"}
}

func serving(id membership.NodeID) membership.Member {
	m := waiting(id)
	m.State = membership.Serving
	return m
}

// start starts a Joiner whose node has tried all addresses and is alone, unless the changes say otherwise.
func start(settings Settings, changes ...change) *world {
	w := &world{began: time.Now()}
	w.self = waiting("self")
	w.self.Boot = 2
	w.search.Complete = true
	w.joiner = New(Config{
		Settings: settings, Roster: w, Pool: pool{w}, Driver: w, Cluster: w, Host: w,
		Background: &w.background, Logger: slog.New(slog.NewTextHandler(w, nil)),
	})
	all(changes...)(w)
	w.joiner.Start(context.Background())
	return w
}

// detach lets the Joiner go on as it does once a node's start has returned.
func (w *world) detach() {
	close(w.joiner.detached)
	synctest.Wait()
}

func (w *world) stop() {
	w.joiner.Stop()
	w.background.Wait()
}

// pass lets time pass, and the Joiner do all that is due.
func (w *world) pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// apply makes a change, and lets the Joiner react.
func (w *world) apply(c change) {
	w.mu.Lock()
	c(w)
	w.mu.Unlock()
	w.joiner.MembersChanged()
	synctest.Wait()
}

func (w *world) now() facts {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.facts
}

func (w *world) record(words ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.calls = append(w.calls, moment{time.Since(w.began), strings.TrimSpace(fmt.Sprintln(words...))})
}

// callsOf returns the calls whose text starts with one of the names.
func (w *world) callsOf(names ...string) []moment {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(w.calls), func(m moment) bool {
		return !slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(m.what, name) })
	})
}

// roles returns the calls that make the node own counters, or give them up.
func (w *world) roles() []moment { return w.callsOf("serve", "withdraw", "step back") }

// history returns the states that the node was in. It leaves out those that took no time.
func (w *world) history() (lasting []moment) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i, m := range w.states {
		if i+1 == len(w.states) || w.states[i+1].at > m.at {
			lasting = append(lasting, m)
		}
	}
	return slices.CompactFunc(lasting, func(a, b moment) bool { return a.what == b.what })
}

func (w *world) logged(text string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Count(w.log.String(), text)
}

// A story runs a Joiner for three minutes. The expectations that are empty are not checked.
type story struct {
	settings Settings
	given    change
	then     at

	states string         // see history
	roles  string         // see roles; "none" if the node never owns counters
	reason string         // is found in the last reason
	parts  int            // of the last Progress
	logs   map[string]int // how often the log has each text
}

// at has changes by the second at which they happen.
type at map[int]change

func tell(t *testing.T, stories map[string]story) {
	for name, s := range stories {
		t.Run(name, func(t *testing.T) { bubble.Test(t, s.run) })
	}
}

func (s story) run(t *testing.T) {
	if s.given == nil {
		s.given = all()
	}
	w := start(s.settings, s.given)
	defer w.stop()
	w.detach()
	for _, second := range slices.Sorted(maps.Keys(s.then)) {
		w.pass(time.Duration(second)*time.Second - time.Since(w.began))
		w.apply(s.then[second])
	}
	w.pass(3*time.Minute - time.Since(w.began))

	states, roles, last := describe(w.history()), cmp.Or(describe(w.roles()), "none"), w.joiner.Progress()
	if s.states != "" && states != s.states {
		t.Errorf("the states are %q, want %q", states, s.states)
	}
	if s.roles != "" && roles != s.roles {
		t.Errorf("the roles are %q, want %q", roles, s.roles)
	}
	if !strings.Contains(last.Reason, s.reason) || s.parts != 0 && last.Parts != s.parts {
		t.Errorf("the progress is %+v, want the reason %q and %d parts", last, s.reason, s.parts)
	}
	for text, want := range s.logs {
		if w.logged(text) != want {
			t.Errorf("the log has %q %d times, want %d", text, w.logged(text), want)
		}
	}
}
