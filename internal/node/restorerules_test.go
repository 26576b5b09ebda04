package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/backup"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ring"
)

const plansOfTheSource = `
tiers:
  default: [{name: quota, algorithm: fixed_window, limit: 3, window: month}]
  pro: [{name: quota, algorithm: fixed_window, limit: 9, window: month}]
clients:
  acme: {tier: default}
  gone: {tier: pro}
blocked: [{client: late}]
`

const plansOfTheTarget = "tiers: {default: [{name: own, algorithm: fixed_window, limit: 5, window: month}]}"

// withPlansBackup calls test with a cluster and a backup of another one, in which alice has used up her quota.
func withPlansBackup(t *testing.T, test func(target *site, file []byte)) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		source := newSite(t, "source", 1, rules.HashedNames, plansOfTheSource)
		source.useUp(secretKey("alice"))
		file := source.backup()
		source.stop()
		target := newSite(t, "target", 2, rules.HashedNames, plansOfTheTarget)
		defer target.stop()
		test(target, file)
	})
}

// wantRestore restores a backup through the first node, and compares what the result says about the rules.
func (s *site) wantRestore(file []byte, options backup.RestoreOptions, want string) backup.Restored {
	s.t.Helper()
	r, err := s.nodes[0].Backups().Restore(s.t.Context(), bytes.NewReader(file), options)
	got := fmt.Sprintf("added %v, replaced %v, skipped %v", r.Added, r.Replaced, r.Skipped)
	if err != nil || got != want {
		s.t.Errorf("with %+v: %s, error %v; want %s", options, got, err, want)
	}
	return r
}

const firstRestore = "added [tier/pro client/acme client/gone blocked/client=late], replaced [tier/default], skipped []"

// changeCustomers upgrades one client, deletes another, and ends a ban.
func (s *site) changeCustomers() {
	s.t.Helper()
	n := s.nodes[len(s.nodes)-1]
	if _, err := n.PutClient("acme", []byte(`{"tier":"pro"}`), live.Precondition{}); err != nil {
		s.t.Fatal(err)
	}
	if _, err := n.DeleteClient("gone", live.Precondition{}); err != nil {
		s.t.Fatal(err)
	}
	if _, err := n.DeleteListEntry(rules.EntityName{Kind: rules.BlockedEntity, Name: "client=late"}, live.Precondition{}); err != nil {
		s.t.Fatal(err)
	}
}

func TestRepeatedRestoreKeepsLaterChanges(t *testing.T) {
	withPlansBackup(t, func(target *site, file []byte) {
		target.wantRestore(file, backup.RestoreOptions{}, firstRestore)
		target.changeCustomers()
		target.wantRestore(file, backup.RestoreOptions{}, "added [], replaced [], skipped [client/acme client/gone blocked/client=late]")
		target.wantLeft(9, limit.Request{Key: "acme"})
		target.wantLeft(3, limit.Request{Key: "gone"})
		if !check(target.t, target.nodes[0], limit.Request{Key: "late"}).Allowed {
			target.t.Error("the ban is back")
		}
		target.wantRestore(file, backup.RestoreOptions{ReplaceRules: true}, "added [client/gone blocked/client=late], replaced [client/acme], skipped []")
		target.wantLeft(0, limit.Request{Key: "late"}, secretKey("alice"))
	})
}

func TestRetriedRestoreKeepsLaterChanges(t *testing.T) {
	withPlansBackup(t, func(target *site, file []byte) {
		// The first attempt ends when it has written the rules.
		n := target.nodes[0]
		r, err := n.Backups().Restore(canceledOnce{target.t.Context(), func() bool { return n.Rules().Clients("pro") > 0 }}, bytes.NewReader(file), backup.RestoreOptions{})
		if err == nil || len(r.Replaced) != 1 {
			target.t.Fatalf("the first attempt returned %+v, %v", r, err)
		}
		target.changeCustomers()
		target.wantRestore(file, backup.RestoreOptions{}, "added [], replaced [], skipped [client/acme client/gone blocked/client=late]")
		target.wantLeft(0, secretKey("alice"))
	})
}

var errInterrupted = errors.New("interrupted")

func TestRetriedRestoreKeepsLaterRefunds(t *testing.T) {
	withPlansBackup(t, func(target *site, file []byte) {
		// The first attempt ends when it has sent the counters, before its last step.
		t, n, alice := target.t, target.nodes[0], secretKey("alice")
		first := n.Backups()
		first.Flush = func(ctx context.Context) error { return errors.Join(n.flushCluster(ctx), errInterrupted) }
		if _, err := first.Restore(t.Context(), bytes.NewReader(file), backup.RestoreOptions{}); !errors.Is(err, errInterrupted) {
			t.Fatalf("the first attempt returned %v", err)
		}
		refund := alice
		refund.Cost = 2
		if _, err := n.Refund(t.Context(), refund); err != nil {
			t.Fatal(err)
		}
		target.restore(file)
		target.wantLeft(2, alice)
	})
}

// canceledOnce is a context that reports that it is canceled once a condition holds.
type canceledOnce struct {
	context.Context
	isCanceled func() bool
}

func (c canceledOnce) Err() error {
	if c.isCanceled() {
		return context.Canceled
	}
	return c.Context.Err()
}

func TestDryRunOfARestoreChangesNothing(t *testing.T) {
	withPlansBackup(t, func(target *site, file []byte) {
		t, n := target.t, target.nodes[0]
		time.Sleep(time.Second) // for the records of the members
		before := n.RulesETag()
		preview := target.wantRestore(file, backup.RestoreOptions{DryRun: true}, firstRestore)
		if !strings.Contains(strings.Join(preview.Warnings, "\n"), "tier/default") || preview.Counters != 1 {
			t.Errorf("the preview is %+v, want one counter and a warning that a quota starts over", preview)
		}
		if n.RulesETag() != before {
			t.Error("the rules have changed")
		}
		target.wantLeft(5, secretKey("alice"))
		done := target.wantRestore(file, backup.RestoreOptions{}, firstRestore)
		if fmt.Sprint(done.Effects, done.Warnings, done.Counters) != fmt.Sprint(preview.Effects, preview.Warnings, preview.Counters) {
			t.Errorf("the restore did %+v, but the preview was %+v", done, preview)
		}
	})
}

func TestRestoreWarnsIfNoOtherNodeConfirmsIt(t *testing.T) {
	withPlansBackup(t, func(target *site, file []byte) {
		stop(target.t, target.nodes[1:]...)
		target.nodes = target.nodes[:1]
		time.Sleep(5 * time.Second)
		warnings := strings.Join(target.restore(file).Warnings, "\n")
		if !strings.Contains(warnings, "no other node has confirmed") {
			target.t.Errorf("got the warnings %q, want a warning that only one node has the restored data", warnings)
		}
	})
}

func TestDryRunNamesTheCustomersThatARestoreBansAgain(t *testing.T) {
	withPlansBackup(t, func(target *site, file []byte) {
		wantBanned := func(options backup.RestoreOptions, want string) {
			target.t.Helper()
			options.DryRun = true
			preview, err := target.nodes[0].Backups().Restore(target.t.Context(), bytes.NewReader(file), options)
			if got := fmt.Sprint(preview.Banned); err != nil || got != want {
				target.t.Errorf("with %+v, the restore would ban %s (%v), want %s", options, got, err, want)
			}
		}
		wantBanned(backup.RestoreOptions{KeepRules: true}, "[]")
		target.restore(file)
		wantBanned(backup.RestoreOptions{ReplaceRules: true}, "[]") // the ban is still active
		target.changeCustomers()
		wantBanned(backup.RestoreOptions{}, "[]") // a repeated restore leaves the bans alone
		wantBanned(backup.RestoreOptions{ReplaceRules: true}, "[blocked/client=late]")
	})
}

func TestRestoredBansKeepTheirSources(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		both := rules.EntityName{Kind: rules.BlockedEntity, Name: "ip=192.0.2.1"}
		listed := rules.EntityName{Kind: rules.BlockedEntity, Name: "ip=192.0.2.2"}
		source := newSite(t, "source", 1, rules.PlainNames, plansOfTheTarget)
		from := source.nodes[0]
		for _, list := range []string{"drop", "feed"} {
			change := rules.BlockChange{Reason: list, Replace: true, Add: []string{"192.0.2.1", "192.0.2.2"}}
			if _, err := from.rules.ChangeBlocks(change, time.Now()); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := from.PutListEntry(both, []byte(`{"until":"2000-02-01T00:00:00Z"}`), live.Precondition{}); err != nil {
			t.Fatal(err)
		}
		bansOf := func(n *Node) string {
			return fmt.Sprint(n.rules.Bans(both, time.Now()), n.rules.Bans(listed, time.Now()))
		}
		want, file := bansOf(from), source.backup()
		source.stop()

		target := newSite(t, "target", 1, rules.PlainNames, plansOfTheTarget)
		defer target.stop()
		target.restore(file)
		if got := bansOf(target.nodes[0]); got != want || strings.Count(want, "{") != 5 {
			t.Errorf("the bans are %s, want %s", got, want)
		}
	})
}

func TestRestoreDuringAPacedJoin(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		const clients = 12_000 // a partition has several chunks, so its copy is paced
		set, params := parseRules(t, monthlyRules), ring.Params{Partitions: 12, VirtualNodes: 20, Load: 1.25}
		source := &site{memory: newMemoryWithRing(params), t: t}
		source.nodes = cluster(t, source.memory, 1, set)
		chargeClients(t, source.nodes[0], clients)
		usedOnce := source.backup()
		chargeClients(t, source.nodes[0], clients)
		usedTwice := source.backup()
		source.stop()

		target := &site{memory: newMemoryWithRing(params), t: t}
		target.nodes = cluster(t, target.memory, 2, set)
		target.restore(usedOnce)
		joined := make(chan *Node)
		go func() {
			n, err := launch(t.Context(), target.memory.config(t, 2, set))
			if err != nil {
				t.Error(err)
			}
			joined <- n
		}()
		for awaitingHandoff(target.nodes) == 0 {
			time.Sleep(time.Millisecond)
		}
		time.Sleep(5 * time.Millisecond) // the network has no delay, so only pacing takes time
		if awaitingHandoff(target.nodes) == 0 {
			t.Error("the join was not paced")
		}
		target.restore(usedTwice)
		target.nodes = append(target.nodes, <-joined)
		defer target.stop()

		restored := 0
		err := target.nodes[2].ListCounters(t.Context(), func(page *listing.Page) error {
			for _, e := range page.Entries {
				if e.State.C == 2 {
					restored++
				}
			}
			return nil
		})
		if err != nil || restored != clients {
			t.Errorf("%d of %d counters have the backup's usage; error %v", restored, clients, err)
		}
	})
}

// awaitingHandoff counts the partitions that the nodes hold, although another node owns them.
func awaitingHandoff(nodes []*Node) (count int) {
	for _, n := range nodes {
		for _, p := range n.Partitions() {
			if p.Phase == "holding" && p.Owner != n.id() {
				count++
			}
		}
	}
	return count
}
