package live

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/membership"
)

// one is the Peers of a node that knows one other, which has the rules of a store.
type one struct {
	mu    sync.Mutex
	other *membership.Member // nil: it has not been found yet
	store *Store
	mute  bool // it does not give its rules
}

func (o *one) Self() membership.Member { return membership.Member{ID: "a", Boot: 2} }

func (o *one) Others() []membership.Member {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.other == nil {
		return nil
	}
	return []membership.Member{*o.other}
}

func (o *one) Rules(_ context.Context, _ membership.Member, have *Store) ([]Entry, uint64, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.mute {
		return nil, 0, errors.New("no answer")
	}
	entries, digest := o.store.Newer(have.Digest())
	return entries, digest, nil
}

// find shows the other with a rule file of this sum.
func (o *one) find(file uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	is := o.store.Summary()
	o.other = &membership.Member{ID: "b", Boot: 1, Rules: membership.RulesSummary{Version: is.Version, Digest: is.Digest, File: file}}
}

// playOne runs f with the Rules of a node that was configured with limit 1 for the tier free. The
// cluster has limit 5.
func playOne(t *testing.T, f func(t *testing.T, r *Rules, other *one, log *logged)) {
	bubble.Test(t, func(t *testing.T) {
		other, log := &one{store: NewStore("b")}, &logged{}
		if _, err := other.store.Initialize(file(t, map[string]int{"free": 5}), Birth{}); err != nil {
			t.Fatal(err)
		}
		r := New(Config{
			Birth: func() Birth { return Birth{} },
			Node:  "a", Initial: file(t, map[string]int{"free": 1}), Empty: new(rules.Set), Peers: other,
			Announce: func(membership.RulesSummary) {}, Prepare: func(*rules.Set) {}, Logger: slog.New(slog.NewTextHandler(log, nil)),
		})
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { r.Run(ctx) })
		f(t, r, other, log)
		cancel()
		running.Wait()
	})
}

// A node that waits for members enforces what it was started with, and the cluster's rules as
// soon as it has them, though it may have to wait on.
func TestRulesOfANodeThatHasNotBegun(t *testing.T) {
	playOne(t, func(t *testing.T, r *Rules, other *one, _ *logged) {
		has := func(limit string) {
			t.Helper()
			state, waitsFor := r.FileState()
			if !strings.Contains(shown(r.Set()), `"limit":`+limit+`,`) || state != FileWaiting || waitsFor != nil {
				t.Errorf("%s for %q, with\n%s", state, waitsFor, shown(r.Set()))
			}
		}
		time.Sleep(time.Hour)
		has("1")
		if made, err := r.Configure(file(t, map[string]int{"free": 2})); len(made) != 1 || err != nil {
			t.Errorf("%v, %v", made, err)
		}
		has("2")
		if _, _, err := r.Put(tier("free"), limits(3), Precondition{}); err != ErrNoRules {
			t.Error(err)
		}
		other.find(99)
		time.Sleep(2 * time.Second)
		has("5")
		if r.Begin(t.Context()); len(r.Clusters()) != 1 {
			t.Errorf("it knows the clusters %q", r.Clusters())
		}
	})
}

// A node that cannot get the cluster's rules, and begins a second time, has them once somebody gives
// them.
func TestRulesOfANodeThatBeginsAgain(t *testing.T) {
	playOne(t, func(t *testing.T, r *Rules, other *one, _ *logged) {
		other.mute = true
		other.find(99)
		for range 2 {
			if r.Begin(t.Context()); !strings.Contains(shown(r.Set()), `"limit":1,`) {
				t.Errorf("in force:\n%s", shown(r.Set()))
			}
		}
		other.mu.Lock()
		other.mute = false
		other.mu.Unlock()
		time.Sleep(5 * time.Second)
		if _, _, err := r.Put(tier("paid"), limits(3), Precondition{}); err != nil || !strings.Contains(shown(r.Set()), `"limit":5,`) {
			t.Errorf("%v; in force:\n%s", err, shown(r.Set()))
		}
	})
}

// Who changed a rule file and sees nothing happen is told for whom it waits, in the log once.
func TestWaitingRulesSayForWhom(t *testing.T) {
	playOne(t, func(t *testing.T, r *Rules, other *one, log *logged) {
		is := func(want string, names ...string) {
			t.Helper()
			if state, waitsFor := r.FileState(); state != want || !slices.Equal(waitsFor, names) {
				t.Errorf("%s for %q, want %s for %q", state, waitsFor, want, names)
			}
		}
		other.find(99)
		time.Sleep(2 * time.Second)
		r.Begin(t.Context())
		time.Sleep(2 * time.Second)
		is(FileWaiting, "b")
		time.Sleep(time.Hour)
		is(FileWaiting, "b")
		if n := log.count("b has different rules"); n != 1 {
			t.Errorf("%d lines name the other node:\n%s", n, log)
		}
		if _, err := r.Configure(nil); err != nil {
			t.Error(err)
		}
		time.Sleep(2 * time.Second)
		is(FileBroken)
		if _, err := r.Configure(file(t, map[string]int{"free": 1})); err != nil {
			t.Error(err)
		}
		time.Sleep(2 * time.Second)
		is(FileWaiting, "b")
		other.find(r.Summary().File)
		time.Sleep(5 * time.Second)
		is(FileApplied)
		if !strings.Contains(shown(r.Set()), `"limit":1,`) || log.count("the configured rules have been applied") != 1 {
			t.Errorf("in force:\n%slog:\n%s", shown(r.Set()), log)
		}
	})
}

// The last node that gets new rules logs no worry about them: they are about to be applied.
func TestRulesThatAllHaveAreNotToldToWait(t *testing.T) {
	playOne(t, func(t *testing.T, r *Rules, other *one, log *logged) {
		other.find(r.Summary().File)
		time.Sleep(2 * time.Second)
		r.Begin(t.Context())
		time.Sleep(2 * time.Second)
		if state, waitsFor := r.FileState(); state != FileWaiting || !slices.Equal(waitsFor, []string{"a"}) {
			t.Errorf("%s for %q", state, waitsFor)
		}
		time.Sleep(2 * time.Minute)
		if state, _ := r.FileState(); state != FileApplied || log.count("take effect once") != 0 {
			t.Errorf("%s, log:\n%s", state, log)
		}
	})
}

// What has been applied stays so while a file is broken, and once it is mended.
func TestAMendedFileIsApplied(t *testing.T) {
	playOne(t, func(t *testing.T, r *Rules, _ *one, _ *logged) {
		r.Begin(t.Context())
		for _, set := range []*rules.Set{nil, file(t, map[string]int{"free": 1})} {
			want := map[bool]string{true: FileBroken, false: FileApplied}[set == nil]
			if made, err := r.Configure(set); len(made) > 0 || err != nil {
				t.Errorf("%v, %v", made, err)
			}
			for range 3 {
				if is, _ := r.FileState(); is != want {
					t.Errorf("%s, want %s", is, want)
				}
				time.Sleep(time.Second)
			}
		}
	})
}

// Nodes of an earlier version began the cluster, and are upgraded one after the other. That changes
// no rules, and is worth a line only if the rule file has others.
func TestRulesOfAClusterThatIsBeingUpgraded(t *testing.T) {
	for cluster, differ := range map[int]int{1: 0, 5: 1} {
		playOne(t, func(t *testing.T, r *Rules, other *one, log *logged) {
			other.store = NewStore("b")
			body, _ := file(t, map[string]int{"free": cluster}).Entity(tier("free"))
			if _, _, err := other.store.Merge([]Entry{initialEntry(tier("free"), body)}); err != nil {
				t.Fatal(err)
			}
			other.find(0)
			time.Sleep(2 * time.Second)
			r.Begin(t.Context())
			time.Sleep(2 * time.Minute)
			if state, _ := r.FileState(); state != []string{FileApplied, FileWaiting}[differ] || log.count("differ") != 0 {
				t.Errorf("limit %d: %s, log:\n%s", cluster, state, log)
			}
			other.find(r.Summary().File)
			time.Sleep(time.Minute)
			if state, _ := r.FileState(); state != FileApplied || log.count("differ") != differ || log.count("an earlier version started") != differ {
				t.Errorf("limit %d, upgraded: %s, log:\n%s", cluster, state, log)
			}
			if set := shown(r.Set()); !strings.Contains(set, string(body)) {
				t.Errorf("the upgrade changed the rules:\n%s", set)
			}
		})
	}
}
