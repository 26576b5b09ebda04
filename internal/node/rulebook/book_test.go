package rulebook

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/node/lifecycle"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/membership"
)

const (
	freeTier   = "tiers: {free: [{name: rate, algorithm: fixed_window, limit: 5, window: 1h}]}\n"
	withSecret = freeTier + "clients: {sk_1: {secret: true, tier: free}}\n"
)

// unreachable is a cluster whose other members never answer.
type unreachable struct{ others []membership.Member }

var errUnreachable = errors.New("unreachable")

func (*unreachable) Self() membership.Member       { return membership.Member{ID: "a"} }
func (u *unreachable) Others() []membership.Member { return u.others }

func (*unreachable) Rules(context.Context, membership.Member, *live.Store) ([]live.Entry, uint64, error) {
	return nil, 0, errUnreachable
}

// changeCounts implements Metrics.
type changeCounts struct{ made, refused int }

func (c *changeCounts) RuleChange(err error) {
	if err != nil {
		c.refused++
		return
	}
	c.made++
}

// fixture is a Book on real live rules, without a node.
type fixture struct {
	*Book
	peers  unreachable
	counts changeCounts
	log    bytes.Buffer
}

func parse(t *testing.T, text string) *rules.Set {
	t.Helper()
	set, err := rules.Parse("rules.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return set
}

// withBook runs a test in virtual time, with a Book whose cluster has begun with the given rule file.
func withBook(t *testing.T, file string, options Options, test func(*testing.T, *fixture)) {
	bubble.Test(t, func(t *testing.T) {
		f := new(fixture)
		configured := parse(t, file)
		shared := live.New(live.Config{
			Node:     "a",
			Initial:  options.Apply(configured),
			Empty:    options.Apply(new(rules.Set)),
			Birth:    func() live.Birth { return live.Birth{Seed: 1} },
			Peers:    &f.peers,
			Push:     func(context.Context, membership.Member) error { return errUnreachable },
			Now:      time.Now,
			Announce: func(membership.RulesSummary) {},
			Prepare:  func(*rules.Set) {},
			Logger:   slog.New(slog.DiscardHandler),
		})
		ctx, stop := context.WithCancel(t.Context())
		stopped := make(chan struct{})
		go func() {
			defer close(stopped)
			shared.Run(ctx)
		}()
		shared.Begin(ctx)
		stop() // the tests need no background work, and may now change the peers
		<-stopped
		f.Book = New(Config{
			Rules:      shared,
			Configured: configured,
			Options:    options,
			Life:       lifecycle.New(),
			Clock:      algorithm.NewClock(),
			Metrics:    &f.counts,
			Logger:     slog.New(slog.NewTextHandler(&f.log, nil)),
		})
		test(t, f)
	})
}

func hashing() Options {
	return Options{Namer: customer.NewNamer(rules.HashedNames, [16]byte{1})}
}

// entity has the three methods of a Book for one kind of entity, and a valid body.
type entity struct {
	body   string
	get    func() ([]byte, string, bool)
	put    func([]byte, live.Precondition) (Written, error)
	delete func(live.Precondition) (Written, error)
}

func entityNamed[Name any](name Name, body string,
	get func(Name) ([]byte, string, bool),
	put func(Name, []byte, live.Precondition) (Written, error),
	del func(Name, live.Precondition) (Written, error),
) entity {
	return entity{
		body:   body,
		get:    func() ([]byte, string, bool) { return get(name) },
		put:    func(body []byte, p live.Precondition) (Written, error) { return put(name, body, p) },
		delete: func(p live.Precondition) (Written, error) { return del(name, p) },
	}
}

func blockedClient(id string) rules.EntityName {
	return rules.EntityName{Kind: rules.BlockedEntity, Name: "client=" + id}
}

// entitiesOf returns one entity of each kind. The Book does not have them yet.
func entitiesOf(b *Book) map[string]entity {
	return map[string]entity{
		"tier":       entityNamed("pro", `{"rules":[]}`, b.Limits, b.PutLimits, b.DeleteLimits),
		"client":     entityNamed("alice", `{"tier":"free"}`, b.Client, b.PutClient, b.DeleteClient),
		"account":    entityNamed("acme", `{"tier":"free"}`, b.Account, b.PutAccount, b.DeleteAccount),
		"domain":     entityNamed("edge", `{"descriptors":[{"key":"path"}]}`, b.Domain, b.PutDomain, b.DeleteDomain),
		"list entry": entityNamed(blockedClient("eve"), `{}`, b.ListEntry, b.PutListEntry, b.DeleteListEntry),
		"regions":    {regionsJSON("eu"), b.Regions, b.PutRegions, b.DeleteRegions},
	}
}

func regionsJSON(name string) string {
	return fmt.Sprintf(`{%q:{"weight":1,"connect":["localhost:7705"]}}`, name)
}

func TestEachKindIsWrittenReadAndDeleted(t *testing.T) {
	withBook(t, freeTier, Options{}, func(t *testing.T, f *fixture) {
		for kind, e := range entitiesOf(f.Book) {
			f.counts = changeCounts{}
			written, err := e.put([]byte(e.body), live.Precondition{IfNoneMatch: "*"})
			if err != nil || written.Was != nil {
				t.Errorf("%s: put returned %+v, %v", kind, written, err)
				continue
			}
			if body, etag, ok := e.get(); !ok || !bytes.Equal(body, written.Is) || etag != written.ETag {
				t.Errorf("%s: got %s with the ETag %s, want %s with %s", kind, body, etag, written.Is, written.ETag)
			}
			if _, err := e.delete(live.Precondition{IfMatch: `"other"`}); !errors.Is(err, live.ErrPrecondition) {
				t.Errorf("%s: deleting with another ETag returned %v", kind, err)
			}
			if deleted, err := e.delete(live.Precondition{IfMatch: written.ETag}); err != nil || !bytes.Equal(deleted.Was, written.Is) {
				t.Errorf("%s: delete returned %+v, %v", kind, deleted, err)
			}
			if body, _, ok := e.get(); ok {
				t.Errorf("%s: %s is still there", kind, body)
			}
			if want := (changeCounts{made: 2, refused: 1}); f.counts != want {
				t.Errorf("%s: the metrics have %+v, want %+v", kind, f.counts, want)
			}
		}
	})
}

func TestDryRunChangesAndCountsNothing(t *testing.T) {
	withBook(t, freeTier, Options{}, func(t *testing.T, f *fixture) {
		before := f.RulesETag()
		for kind, e := range entitiesOf(f.Book) {
			for _, p := range []live.Precondition{{DryRun: true}, {DryRun: true, IfNoneMatch: "*"}} {
				if written, err := e.put([]byte(e.body), p); err != nil || written.Is == nil {
					t.Errorf("%s: put returned %+v, %v", kind, written, err)
				}
				if _, err := e.put([]byte(`{"unknown":1}`), p); err == nil {
					t.Errorf("%s: an invalid body was accepted", kind)
				}
			}
		}
		if f.RulesETag() != before || f.counts != (changeCounts{}) {
			t.Errorf("the rules are %s, and the metrics have %+v", f.LimitsJSON(), f.counts)
		}
	})
}

func TestStoppedNodeRefusesChanges(t *testing.T) {
	withBook(t, freeTier, Options{}, func(t *testing.T, f *fixture) {
		before := f.RulesETag()
		f.life.Stop(t.Context())
		errs := map[string]error{}
		for kind, e := range entitiesOf(f.Book) {
			_, errs["put "+kind] = e.put([]byte(e.body), live.Precondition{})
			_, errs["delete "+kind] = e.delete(live.Precondition{})
		}
		_, errs["configure"] = f.ConfigureRules(parse(t, "tiers: {pro: []}"))
		_, errs["block"] = f.ChangeBlocks("", []byte(`{"add":["192.0.2.1"]}`), nil)
		for change, err := range errs {
			if !errors.Is(err, forward.ErrLeft) {
				t.Errorf("%s returned %v", change, err)
			}
		}
		if f.RulesETag() != before {
			t.Errorf("the rules have changed to %s", f.LimitsJSON())
		}
	})
}

func TestUnconfirmedChangeIsReportedAndLogged(t *testing.T) {
	withBook(t, freeTier, Options{}, func(t *testing.T, f *fixture) {
		f.peers.others = []membership.Member{{ID: "b"}}
		written, err := f.PutLimits("pro", []byte(`{"rules":[]}`), live.Precondition{})
		if err != nil || !written.Unconfirmed || fmt.Sprint(written.UnreachedNodes) != "[b]" {
			t.Errorf("got %+v, %v", written, err)
		}
		if !strings.Contains(f.log.String(), "no other node has stored a rule change") {
			t.Errorf("the log is %q", f.log.String())
		}
	})
}

func TestRulesThatContradictTheSettingsAreRefused(t *testing.T) {
	const otherRegion = freeTier + "regions: {us: {weight: 1, connect: [localhost:7705]}}"
	withBook(t, freeTier, Options{Region: "eu"}, func(t *testing.T, f *fixture) {
		before := f.ConfiguredRules().LimitsJSON()
		_, err := f.ConfigureRules(parse(t, otherRegion))
		if want := "this cluster's region"; !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if state, _ := f.RulesFile(); state != live.FileBroken {
			t.Errorf("the file's state is %q", state)
		}
		if !bytes.Equal(f.ConfiguredRules().LimitsJSON(), before) || !bytes.Equal(f.LimitsJSON(), before) {
			t.Error("the refused rules were kept")
		}
	})
}

func TestListOfRegionsMustHaveTheOwnRegion(t *testing.T) {
	withBook(t, freeTier, Options{Region: "eu"}, func(t *testing.T, f *fixture) {
		if _, err := f.PutRegions([]byte(regionsJSON("us")), live.Precondition{}); !strings.Contains(fmt.Sprint(err), "this cluster's region") {
			t.Errorf("got %v", err)
		}
		if _, err := f.PutRegions([]byte(regionsJSON("eu")), live.Precondition{}); err != nil {
			t.Error(err)
		}
	})
}

func TestExpiredEntryDoesNotEndABan(t *testing.T) {
	withBook(t, freeTier+"blocked: [{client: eve}]", Options{}, func(t *testing.T, f *fixture) {
		body := fmt.Appendf(nil, `{"until":%q}`, time.Now().Add(time.Hour).UTC().Format(time.RFC3339))
		time.Sleep(2 * time.Hour)
		if _, err := f.PutListEntry(blockedClient("eve"), body, live.Precondition{}); !strings.Contains(fmt.Sprint(err), "is in the past") {
			t.Errorf("got %v", err)
		}
		if bans := f.Bans(blockedClient("eve")); len(bans) != 1 || f.counts.refused != 1 {
			t.Errorf("the bans are %v, and the metrics have %+v", bans, f.counts)
		}
	})
}

// hasClient reports whether a set has an entry with exactly this id.
func hasClient(set *rules.Set, id string) bool {
	_, ok := set.Entity(rules.EntityName{Kind: rules.ClientEntity, Name: id})
	return ok
}

func TestLearnNamesRehashesTheLatestConfiguredRulesAndWritesNothing(t *testing.T) {
	options := hashing()
	withBook(t, freeTier, options, func(t *testing.T, f *fixture) {
		if _, err := f.ConfigureRules(parse(t, withSecret)); err != nil {
			t.Fatal(err)
		}
		oldID, before := options.Namer.Hash("sk_1"), f.RulesETag()
		f.LearnNames(live.NamingKey{2})
		newID := options.Namer.Hash("sk_1")
		if set := f.ConfiguredRules(); hasClient(set, oldID) || !hasClient(set, newID) {
			t.Errorf("the configured rules are %s, want the client %s", set.LimitsJSON(), newID)
		}
		if f.RulesETag() != before {
			t.Errorf("the cluster's rules have changed to %s", f.LimitsJSON())
		}
	})
}

func TestRehashConfiguredWritesTheRenamedEntries(t *testing.T) {
	options := hashing()
	withBook(t, withSecret, options, func(t *testing.T, f *fixture) {
		oldID := options.Namer.Hash("sk_1")
		_, err := f.CommitRules(nil, func() error {
			_, err := f.RehashConfigured(live.NamingKey{2})
			return err
		})
		newID := options.Namer.Hash("sk_1")
		if err != nil || newID == oldID || !hasClient(f.Rules(), newID) {
			t.Errorf("the rules are %s, %v; want the client %s", f.LimitsJSON(), err, newID)
		}
		if bytes.Contains(f.LimitsJSON(), []byte("sk_1")) {
			t.Errorf("the rules show the key: %s", f.LimitsJSON())
		}
	})
}
