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
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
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

func blockedClient(id string) rules.EntityName {
	return rules.EntityName{Kind: rules.BlockedEntity, Name: "client=" + id}
}

var tierPro = rules.EntityName{Kind: rules.TierEntity, Name: "pro"}

// oneOfEachKind has valid bodies of entities that the Book does not have yet.
var oneOfEachKind = map[rules.EntityName]string{
	tierPro: `{"rules":[]}`,
	{Kind: rules.ClientEntity, Name: "alice"}:           `{"tier":"free"}`,
	{Kind: rules.AccountEntity, Name: "acme"}:           `{"tier":"free"}`,
	{Kind: rules.DomainEntity, Name: "edge"}:            `{"descriptors":[{"key":"path"}]}`,
	blockedClient("eve"):                                `{}`,
	{Kind: rules.RegionsEntity, Name: rules.RegionList}: regionsJSON("eu"),
}

func regionsJSON(name string) string {
	return fmt.Sprintf(`{%q:{"weight":1,"connect":["localhost:7705"]}}`, name)
}

func TestEachKindIsWrittenReadAndDeleted(t *testing.T) {
	withBook(t, freeTier, Options{}, func(t *testing.T, f *fixture) {
		for name, body := range oneOfEachKind {
			f.counts = changeCounts{}
			written, err := f.PutEntity(name, []byte(body), live.Precondition{IfNoneMatch: "*"})
			if err != nil || written.Was != nil {
				t.Errorf("%s: put returned %+v, %v", name, written, err)
				continue
			}
			if doc, ok := f.Entity(name); !ok || !bytes.Equal(doc.Body, written.Is) || doc.ETag != written.ETag {
				t.Errorf("%s: got %s with the ETag %s, want %s with %s", name, doc.Body, doc.ETag, written.Is, written.ETag)
			}
			if _, err := f.DeleteEntity(name, live.Precondition{IfMatch: `"other"`}); !errors.Is(err, live.ErrPrecondition) {
				t.Errorf("%s: deleting with another ETag returned %v", name, err)
			}
			if deleted, err := f.DeleteEntity(name, live.Precondition{IfMatch: written.ETag}); err != nil || !bytes.Equal(deleted.Was, written.Is) {
				t.Errorf("%s: delete returned %+v, %v", name, deleted, err)
			}
			if doc, ok := f.Entity(name); ok {
				t.Errorf("%s: %s is still there", name, doc.Body)
			}
			if want := (changeCounts{made: 2, refused: 1}); f.counts != want {
				t.Errorf("%s: the metrics have %+v, want %+v", name, f.counts, want)
			}
		}
	})
}

func TestDryRunChangesAndCountsNothing(t *testing.T) {
	withBook(t, freeTier, Options{}, func(t *testing.T, f *fixture) {
		before := f.RulesETag()
		for name, body := range oneOfEachKind {
			for _, p := range []live.Precondition{{DryRun: true}, {DryRun: true, IfNoneMatch: "*"}} {
				if written, err := f.PutEntity(name, []byte(body), p); err != nil || written.Is == nil {
					t.Errorf("%s: put returned %+v, %v", name, written, err)
				}
				if _, err := f.PutEntity(name, []byte(`{"unknown":1}`), p); err == nil {
					t.Errorf("%s: an invalid body was accepted", name)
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
		f.cfg.Life.Stop(t.Context())
		errs := map[string]error{}
		for name, body := range oneOfEachKind {
			_, errs["put "+name.String()] = f.PutEntity(name, []byte(body), live.Precondition{})
			_, errs["delete "+name.String()] = f.DeleteEntity(name, live.Precondition{})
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
		written, err := f.PutEntity(tierPro, []byte(`{"rules":[]}`), live.Precondition{})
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
