package node

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership/level"
)

// filesWithKeys returns the files in a directory that have one of the keys of a recording.
func filesWithKeys(t *testing.T, dir string) (found []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		for _, key := range []string{"sk_live_1", "early", "refunded", "billed", "mallory", "key_1", "b1001", "lucky"} {
			if bytes.Contains(content, []byte(key)) {
				found = append(found, d.Name()+" has "+key)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// The node waits for a second node, so it owns nothing, and has to keep the files that it has read.
func TestRecordedKeysAreHiddenWhenTheyAreRead(t *testing.T) {
	t.Parallel()
	withEachRecording(t, func(t *testing.T, r recording, cfg Config) {
		if r.names != rules.PlainNames || r.minor >= 9 {
			return
		}
		r.copyDataTo(t, cfg.DataDir)
		if err := os.Remove(filepath.Join(cfg.DataDir, "members")); err != nil {
			t.Fatal(err)
		}
		if filesWithKeys(t, cfg.DataDir) == nil {
			t.Fatal("the recording has no readable key")
		}
		truncated := `ringlimit-counters/1 {"node":"node-0","boot":"1"}` + "\n\xff\x00\x00\x00 and the beginning of a block with sk_live_1"
		if err := os.WriteFile(filepath.Join(cfg.DataDir, "counters", "9.log"), []byte(truncated), 0o600); err != nil {
			t.Fatal(err)
		}
		waiting := cfg
		waiting.Expect, waiting.JoinTimeout = 2, time.Millisecond
		n := start(t, waiting)
		if found := filesWithKeys(t, cfg.DataDir); found != nil {
			t.Errorf("right after the start, %q", found)
		}
		stop(t, n)

		n = start(t, cfg)
		defer stop(t, n)
		r.expectEverything(t, n)
	})
}

func TestARecordedQuotaSurvivesAChangeOfPlan(t *testing.T) {
	t.Parallel()
	withEachRecording(t, func(t *testing.T, r recording, cfg Config) {
		r.copyDataTo(t, cfg.DataDir)
		n := start(t, cfg)
		defer stop(t, n)
		larger := `{"rules":[{"name":"fixed","algorithm":"fixed_window","limit":100,"window":"300d"}]}`
		if _, err := n.PutLimits("larger", []byte(larger), live.Precondition{}); err != nil {
			t.Fatal(err)
		}
		if v := check(t, n, limit.Request{Key: "used", Tier: "larger"}); v.Remaining != 90 {
			t.Errorf("the client had used 9 units in the tier fixed, but gets %+v", v)
		}
	})
}

// siteWithReadableRules starts a cluster that stores the keys in its rules as 0.8.0 does. The result upgrade restarts all
// nodes with settings that hide the keys.
func siteWithReadableRules(t *testing.T, file string) (s *site, upgrade func()) {
	identity, err := httpfront.NewIdentity(httpfront.IdentityConfig{Key: []string{"header:X-User"}})
	if err != nil {
		t.Fatal(err)
	}
	s = newSite(t, "a", 3, rules.PlainNames, file, inDirectories(t), func(_ int, cfg *Config) { cfg.Identity = identity })
	return s, func() {
		if !strings.Contains(s.storedRules(), "sk_") {
			t.Error("the keys are hidden before the upgrade")
		}
		stopAll(t, s.nodes...)
		identity = nil
		s.nodes = startAll(t, s.config(0), s.config(1), s.config(2))
		settle(t, s.nodes...)
	}
}

// wantFileApplied fails unless all nodes have the same rules, and none would apply its rule file again.
func (s *site) wantFileApplied() {
	s.t.Helper()
	for _, n := range s.nodes {
		if state, _ := n.RulesFile(); state != live.FileApplied || n.RulesSummary() != s.nodes[0].RulesSummary() {
			s.t.Errorf("%s has %v, and its rule file is %s", n.Name(), n.RulesSummary(), state)
		}
	}
}

func TestUpgradeHidesTheKeysOfEntries(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s, upgrade := siteWithReadableRules(t, rulesWithKeys)
		defer s.stop()
		s.nameKeys()
		old := s.backup()
		upgrade()
		for range 10 { // the rule file must not be applied again
			s.wantEntriesApply()
			time.Sleep(10 * time.Second)
		}
		s.wantNoKeys()
		s.wantFileApplied()
		if restored := s.restore(old); len(restored.Changes) > 0 {
			t.Errorf("the backup from before the upgrade changes %v", restored.Changes)
		}

		fresh := newSite(t, "b", 1, rules.PlainNames, rulesWithKeys, inDirectories(t))
		defer fresh.stop()
		fresh.restore(old)
		if _, err := fresh.nodes[0].DeleteClient("sk_edited", live.Precondition{}); err != nil { // a restore deletes nothing
			t.Fatal(err)
		}
		fresh.wantEntriesApply()
		fresh.wantNoKeys()
	})
}

func TestUpgradeHidesTheKeysOfDomains(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s, upgrade := siteWithReadableRules(t, domainsWithKeys)
		defer s.stop()
		s.editDomain()
		s.wantDescriptorLeft("edge", "sk_paying", 5)
		old := s.backup()
		upgrade()
		time.Sleep(90 * time.Second)
		s.wantDescriptorLeft("edge", "sk_paying", 0)
		s.wantDescriptorLeft("edited", "sk_paying", 7) // the rule file is not applied again
		s.wantNoKeys()
		s.wantFileApplied()
		if restored := s.restore(old); len(restored.Changes) > 0 {
			t.Errorf("the backup from before the upgrade changes %v", restored.Changes)
		}
		if bytes.Contains(s.backup(), []byte("sk_")) {
			t.Error("a new backup has a key")
		}
	})
}

// beginConversion gives a node the record of a cluster of 0.9.0 that is converting its counters.
func beginConversion(t *testing.T, n *Node) {
	t.Helper()
	record := live.Entry{
		Name:    rules.EntityName{Kind: "counternames", Name: n.rules.Clusters()[0]},
		Version: live.Version{Count: 1, Node: n.Name()},
		Body:    []byte(live.BothNames),
	}
	if _, _, err := n.rules.Store().Merge([]live.Entry{record}); err != nil {
		t.Fatal(err)
	}
}

func TestANodeWaitsForTheConversion(t *testing.T) {
	t.Parallel()
	for name, servedBefore := range map[string]bool{"when it starts": false, "when it finds the cluster later": true} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				m, set := newMemory(), parseRules(t, monthlyRules)
				cfg := m.config(t, 0, set)
				cfg.Level = level.Minimum
				old := start(t, cfg)
				if !servedBefore {
					beginConversion(t, old)
				}
				n := start(t, m.config(t, 1, set))
				defer stop(t, old, n)
				usedUp := limit.Request{Key: "used up"}
				if servedBefore {
					settle(t, old, n)
					usedUp.Key = ownedBy(t, n, "default", n.id())
					beginConversion(t, old)
				}
				denyEverywhere(t, []*Node{old}, usedUp)

				time.Sleep(2 * time.Minute)
				saysWhy(t, n, false, "waiting until the nodes of 0.9.0 have converted their counters")
				if held := n.table.Stats().Holding; held > 0 || check(t, old, usedUp).Allowed {
					t.Errorf("the waiting node has %d partitions, or has taken a counter with it", held)
				}
				meanwhile := limit.Request{Key: "meanwhile"}
				if v := check(t, n, meanwhile); v.Source != limit.SourceFallback || !v.Allowed {
					t.Errorf("an owner is asked under a name that lacks the usage: %+v", v)
				}

				old.recordCounterNames(live.CurrentNames)
				awaitServing(t, n, 5*time.Second)
				settle(t, old, n)
				time.Sleep(5 * time.Second)
				if v := check(t, n, meanwhile); v.Remaining != 1 || check(t, n, usedUp).Allowed {
					t.Errorf("after the conversion, the client that had one request gets %+v, or another is allowed", v)
				}
			})
		})
	}
}

// The others wait for the node that has started first.
func TestANodeBeginsAClusterThatItMustLeaveToOthers(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		configs := lasting(t, newMemory(), 2, parseRules(t, monthlyRules))
		configs[1].Level = level.Minimum
		nodes := startAll(t, configs...)
		settle(t, nodes...)
		usedUp := limit.Request{Key: "used up"}
		denyEverywhere(t, nodes, usedUp)
		beginConversion(t, nodes[1])
		time.Sleep(5 * time.Second)
		stopAll(t, nodes...)

		first := start(t, configs[0])
		old := start(t, configs[1])
		defer stop(t, first, old)
		awaitServing(t, old, 5*time.Second)
		if check(t, old, usedUp).Allowed {
			t.Error("a client that was used up is allowed")
		}
	})
}

// Nodes of 0.9.0 that begin the cluster get this node's counters under their current names.
func TestAColdStartAsksForBothNames(t *testing.T) {
	t.Parallel()
	withEachRecording(t, func(t *testing.T, r recording, cfg Config) {
		if r.minor != 8 {
			return
		}
		r.copyDataTo(t, cfg.DataDir)
		if err := os.Remove(filepath.Join(cfg.DataDir, "members")); err != nil {
			t.Fatal(err)
		}
		cfg.Expect = 2
		n := start(t, cfg)
		defer stop(t, n)
		wantRecord := func(want live.CounterNames) {
			t.Helper()
			record, _ := n.rules.Store().Get(rules.EntityName{Kind: "counternames", Name: n.rules.Clusters()[0]})
			if string(record.Body) != string(want) {
				t.Errorf("the record is %s, want %s", record.Body, want)
			}
		}
		wantRecord(live.BothNames)
		if err := n.Begin(t.Context()); err != nil {
			t.Fatal(err)
		}
		awaitServing(t, n, 5*time.Second)
		wantRecord(live.CurrentNames)
	})
}
