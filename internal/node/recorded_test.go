package node

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/backup"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ring"
)

// A recording is the data that a release has written for the script testdata/released/record. The script shows where
// the expected counts come from.
type recording struct {
	name         string
	minor        int // of the release's version
	names        rules.Names
	shortlyAfter time.Time
	rulesETag    string // as the script prints it
}

// tiers returns the tiers that have one rule each, with a limit of 30.
func (r recording) tiers() []string {
	tiers := []string{"log", "counter", "bucket", "leaky", "fixed", "first"}
	if r.minor >= 7 {
		tiers = append(tiers, "window")
	}
	return tiers
}

// raisesForEveryone returns how many such raises the script has made.
func (r recording) raisesForEveryone() int {
	if r.minor >= 8 {
		return 1
	}
	return 0
}

// withEachRecording calls test with the configuration of a node that has no rules and an empty data directory.
func withEachRecording(t *testing.T, test func(t *testing.T, r recording, cfg Config)) {
	for _, r := range []recording{
		{"0.4.0", 4, rules.PlainNames, time.Date(2026, 12, 31, 4, 0, 0, 0, time.UTC), `"1258399075-018c384b4aa08baf"`},
		{"0.5.0", 5, rules.PlainNames, time.Date(2027, 1, 1, 13, 0, 0, 0, time.UTC), `"1263238110-2f0eda15c0421dde"`},
		{"0.6.0", 6, rules.HashedNames, time.Date(2027, 1, 4, 4, 0, 0, 0, time.UTC), `"1272321346-ba8fe0188b83a6ea"`},
		{"0.7.0", 7, rules.HashedNames, time.Date(2027, 1, 4, 19, 0, 0, 0, time.UTC), `"1274461992-3a2a462abe514b10"`},
		{"0.8.0", 8, rules.HashedNames, time.Date(2027, 1, 6, 6, 0, 0, 0, time.UTC), `"1279546115-4483918459cdbcd3"`},
		{"0.8.0-plain", 8, rules.PlainNames, time.Date(2027, 1, 10, 3, 0, 0, 0, time.UTC), `"1292861350-2b2e42837ddfec19"`},
		{"0.9.0", 9, rules.PlainNames, time.Date(2027, 1, 10, 3, 0, 0, 0, time.UTC), `"1292859512-f6025de5d69adbe5"`},
	} {
		t.Run(r.name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				time.Sleep(time.Until(r.shortlyAfter))
				cfg := newMemoryWithRing(ring.Defaults()).config(t, 0, new(rules.Set))
				removeSecret(&cfg)
				cfg.Names = r.names
				if r.minor >= 6 {
					cfg.Secrets = [][]byte{[]byte("a secret of the cluster, for the test data")}
				}
				cfg.DataDir = t.TempDir()
				test(t, r, cfg)
			})
		})
	}
}

func (r recording) path() string { return filepath.Join("testdata", "released", r.name) }

func (r recording) read(t *testing.T, suffix string) []byte {
	t.Helper()
	content, err := os.ReadFile(r.path() + suffix)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

func (r recording) copyDataTo(t *testing.T, dir string) {
	t.Helper()
	if err := os.CopyFS(dir, os.DirFS(r.path())); err != nil {
		t.Fatal(err)
	}
}

// expectEverything fails unless the node has all rules and counters of the recording.
func (r recording) expectEverything(t *testing.T, n *Node) {
	t.Helper()
	recordedRules := parseRules(t, string(r.read(t, ".json")))
	if n.rules.HidesKeys() {
		recordedRules = recordedRules.HidingKeys()
	}
	if changes := diff.Sets(recordedRules, n.Rules()); len(changes) > 0 {
		t.Errorf("the rules differ: %v", changes)
	}
	for _, tier := range r.tiers() {
		for key, used := range map[string]int64{"early": 6, "used": 9, "refunded": 7, "reset": 1} {
			v := check(t, n, limit.Request{Key: key, Tier: tier})
			if v.Remaining != 30-used-1 {
				t.Errorf("%s had used %d units in the tier %s, but gets %+v", key, used, tier, v)
			}
		}
	}
	for key, remaining := range map[string]int64{"billed": 25, "key_1": 90} {
		v := check(t, n, limit.Request{Key: key})
		renewal := time.Now().Add(v.ResetAfter).UTC().Round(time.Hour)
		if v.Remaining != remaining || renewal.Day() != 17 {
			t.Errorf("%s has %d units until %v, want %d until the 17th", key, v.Remaining, renewal, remaining)
		}
	}
	if r.minor >= 5 {
		v := check(t, n, limit.Request{Key: "raised"})
		if v.Remaining != 45 || v.Rule.Durability != limit.DurabilityAsync {
			t.Errorf("raised had used 4 of its temporary limit of 50 under an async rule, but gets %+v", v)
		}
	}
	if r.minor >= 6 {
		r.expectAdditionsOf060(t, n)
	}
	if r.minor >= 7 {
		expectAdditionsOf070(t, n)
	}
	if r.minor >= 8 {
		r.expectAdditionsOf080(t, n)
	}
	for key, allowed := range map[string]bool{"guesser": false, "mallory": false, "b1001": false, "b7": true, "pardoned": true} {
		v := check(t, n, limit.Request{Key: key, Tier: "login"})
		if v.Allowed != allowed {
			t.Errorf("%s gets %+v", key, v)
		}
	}
}

// expectAdditionsOf060 fails unless the node has the raises and the kinds of counters that version 0.6.0 has added.
func (r recording) expectAdditionsOf060(t *testing.T, n *Node) {
	t.Helper()
	sms := limit.CallerLimit{Name: "sms", Algorithm: limit.SlidingWindow, Limit: 10, Window: 300 * 24 * time.Hour}
	for _, c := range []struct {
		req       limit.Request
		remaining int64
	}{
		{limit.Request{Key: "sk_live_1", Secret: true, Tier: "log"}, 25},
		{limit.Request{Key: "visitor", Tier: "suffix", Route: "POST /login.xml"}, 25},
		{limit.Request{Key: "exact", Limit: &sms}, 6},
		{limit.Request{Key: "lucky", Tier: "fixed"}, 39},
		{limit.Request{Key: "unlucky", Tier: "fixed"}, 29},
		{limit.Request{Key: "forgiven", Tier: "log"}, 29},
	} {
		if v := check(t, n, c.req); v.Remaining != c.remaining {
			t.Errorf("%s gets %+v, want %d remaining", c.req.Key, v, c.remaining)
		}
	}
	if raises := n.Raises(); len(raises) != 1+r.raisesForEveryone() || raises[0].Reason != "ticket 81" {
		t.Errorf("the raises are %+v", raises)
	}
}

// expectAdditionsOf070 fails unless the node has the kinds of counters that version 0.7.0 has added.
func expectAdditionsOf070(t *testing.T, n *Node) {
	t.Helper()
	const window = 300 * 24 * time.Hour
	api := limit.CallerLimit{Name: "api", Algorithm: limit.SlidingWindow, Limit: 100, Window: window}
	store := limit.CallerLimit{Name: "store", Algorithm: limit.FixedWindow, Limit: limit.MaxLimit, Window: window, NominalLimit: 5}
	for _, c := range []struct {
		req       limit.Request
		remaining int64
	}{
		{limit.Request{Key: "brief", Tier: "short"}, 5},
		{limit.Request{Key: "busy", Tier: "window"}, 4},
		{limit.Request{Key: "coded", Limit: &api}, 95},
		{limit.Request{Key: "rl:frank", Client: "frank", Limit: &store}, limit.MaxLimit - 8},
	} {
		if v := check(t, n, c.req); v.Remaining != c.remaining {
			t.Errorf("%s gets %+v, want %d remaining", c.req.Key, v, c.remaining)
		}
	}
}

// expectAdditionsOf080 fails unless the node has the raise for everyone, and the counter of a shadow limit in code.
func (r recording) expectAdditionsOf080(t *testing.T, n *Node) {
	t.Helper()
	const window = 300 * 24 * time.Hour
	shop := limit.CallerLimit{Name: "shop:ip", Algorithm: limit.SlidingWindow, Limit: 3, Window: window}
	if v := check(t, n, limit.Request{Key: "shopper", Limit: &shop}); v.Limit != 9 || v.Remaining != 3 {
		t.Errorf("shopper had used 5 of a limit that is raised to 9, but gets %+v", v)
	}
	trial := limit.CallerLimit{Name: "trial", Algorithm: limit.SlidingWindow, Limit: 10, Window: window}
	trial.Shadow = r.minor >= 9 // before, a dry run had the counter of the enforced limit
	v := check(t, n, limit.Request{Key: "tried", Limit: &trial})
	if trial.Shadow {
		v = v.Limits()[0]
	}
	if v.Remaining != 5 {
		t.Errorf("tried had used 4 of 10 in a dry run, but gets %+v", v)
	}
}

// expectHistory fails unless the node shows the changes and the reset of the recording. Backups have no history.
func (r recording) expectHistory(t *testing.T, n *Node) {
	t.Helper()
	shown := n.Status(t.Context())
	isBan := func(c status.Change) bool { return strings.HasSuffix(c.Sentence, ": card testing") }
	if len(shown.History) != 8+r.raisesForEveryone() || !slices.ContainsFunc(shown.History, isBan) || len(shown.Resets) != 1 {
		t.Errorf("the history has the changes %+v and the resets %+v", shown.History, shown.Resets)
	}
}

func TestRecordedDataOpensWhole(t *testing.T) {
	t.Parallel()
	withEachRecording(t, func(t *testing.T, r recording, cfg Config) {
		var log logged
		cfg.Logger = log.logger()
		r.copyDataTo(t, cfg.DataDir)
		n := start(t, cfg)
		defer stop(t, n)
		r.expectEverything(t, n)
		if r.minor >= 6 {
			r.expectHistory(t, n)
		}
		if r.names == rules.PlainNames && bytes.Contains(n.LimitsJSON(), []byte("mallory")) {
			t.Error("the keys in the rules are still readable")
		}
		if log.count("level=WARN")+log.count("level=ERROR") > 0 {
			t.Errorf("the log has:\n%s", &log.text)
		}
	})
}

// The ETag has the digest, by which members of different versions tell that they have the same rules.
func TestRecordedRulesKeepTheirDigest(t *testing.T) {
	t.Parallel()
	withEachRecording(t, func(t *testing.T, r recording, cfg Config) {
		r.copyDataTo(t, cfg.DataDir)
		none := new(rules.Set) // it has no policy that hides keys, so the store stays as it is
		stored := live.New(live.Config{Node: cfg.Name, Initial: none, Empty: none, Logger: slog.New(slog.DiscardHandler)})
		if err := stored.Load(cfg.DataDir); err != nil {
			t.Fatal(err)
		}
		if got := stored.ETag(); got != r.rulesETag {
			t.Errorf("the ETag of the rules is %s, want %s", got, r.rulesETag)
		}
	})
}

func TestRecordedBackupRestoresWhole(t *testing.T) {
	t.Parallel()
	withEachRecording(t, func(t *testing.T, r recording, cfg Config) {
		n := start(t, cfg)
		defer stop(t, n)
		_, err := n.Backups().Restore(t.Context(), bytes.NewReader(r.read(t, ".backup")), backup.RestoreOptions{})
		if err != nil {
			t.Fatal(err)
		}
		r.expectEverything(t, n)
	})
}

func TestRecordedFallbackSharesStayUsed(t *testing.T) {
	t.Parallel()
	withEachRecording(t, func(t *testing.T, r recording, cfg Config) {
		r.copyDataTo(t, cfg.DataDir)
		// Without its member list, the node waits for a second node again.
		if err := os.Remove(filepath.Join(cfg.DataDir, "members")); err != nil {
			t.Fatal(err)
		}
		cfg.Expect = 2
		n := start(t, cfg)
		defer stop(t, n)
		time.Sleep(time.Second)
		for _, tier := range r.tiers() {
			v := check(t, n, limit.Request{Key: "early", Tier: tier})
			if v.Source != limit.SourceFallback || v.Remaining != 8 {
				t.Errorf("early had used 6 of its share of 15 in the tier %s, but gets %+v", tier, v)
			}
		}
	})
}
