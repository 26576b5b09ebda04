package node

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/countername"
	"github.com/ringlimit/ringlimit/internal/base/keyname"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership/level"
)

const (
	apiKeyPrefix    = "sk_live_"
	conversionDelay = 30 * time.Second
)

// keySite is a site with data directories and one log.
type keySite struct {
	*site
	dir   string
	log   logged
	level uint8 // of the nodes that start next
}

// newKeySite starts a cluster. If the level is level.Minimum, it counts as version 0.8.0 does.
func newKeySite(t *testing.T, size int, announced uint8, changes ...func(i int, cfg *Config)) *keySite {
	s := &keySite{dir: t.TempDir(), level: announced}
	s.site = newSite(t, "keys", size, rules.PlainNames, backupRules, func(i int, cfg *Config) {
		cfg.DataDir = filepath.Join(s.dir, fmt.Sprint(i))
		if err := os.MkdirAll(cfg.DataDir, 0o700); err != nil {
			t.Fatal(err)
		}
		cfg.Level = s.level
		cfg.Logger, cfg.LogRefusals, cfg.LogClients, cfg.LogQuotas = s.log.logger(), true, true, 80
		cfg.Join = []string{host(0) + ":7703", host(1) + ":7703"}[:min(size, 2)]
		for _, change := range changes {
			change(i, cfg)
		}
	})
	return s
}

func (s *keySite) upgrade(i int) {
	stop(s.t, s.nodes[i])
	s.level = level.Current
	s.nodes[i] = start(s.t, s.config(i))
	settle(s.t, s.nodes...)
}

// apiKeys returns requests with API keys in all tiers that have a long quota or a block.
func apiKeys(name string) (all []limit.Request) {
	for _, tier := range []string{"default", "bucket", "leaky", "counter", "log", "login"} {
		for i := range 4 {
			all = append(all, limit.Request{Key: fmt.Sprintf("%s%s_%s_%04d", apiKeyPrefix, name, tier, i), Tier: tier, Secret: true})
		}
	}
	return all
}

func (s *keySite) exportedClients() (clients []string) {
	for _, c := range allUsage(s.t, s.nodes[0], status.CounterFilter{}) {
		clients = append(clients, c.Client)
	}
	return clients
}

// wantNoKeyShown checks the log and the export.
func (s *keySite) wantNoKeyShown() {
	s.t.Helper()
	if s.log.count(apiKeyPrefix) > 0 {
		s.t.Errorf("the log has a key:\n%s", &s.log.text)
	}
	if shown := fmt.Sprint(s.exportedClients(), s.nodes[0].Status(s.t.Context())); strings.Contains(shown, apiKeyPrefix) {
		s.t.Errorf("a listing has a key: %s", shown)
	}
}

// wantNoKeyStored checks the data directories and a new backup.
func (s *keySite) wantNoKeyStored() {
	s.t.Helper()
	err := filepath.WalkDir(s.dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		if bytes.Contains(content, []byte(apiKeyPrefix)) {
			s.t.Errorf("%s has a key", path)
		}
		return err
	})
	if err != nil {
		s.t.Fatal(err)
	}
	if bytes.Contains(s.backup(), []byte(apiKeyPrefix)) {
		s.t.Error("the backup has a key")
	}
}

func TestNewClusterNeverStoresOrShowsACredential(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newKeySite(t, 3, level.Current)
		defer s.stop()
		keys := apiKeys("new")
		s.wantLeft(3, keys...)
		s.wantLeft(3, limit.Request{Key: "ann"}, limit.Request{Key: "ip:192.0.2.1", Secret: true}, limit.Request{Key: "bob", Secret: true, Readable: true})
		time.Sleep(2 * status.Step)

		s.wantNoKeyShown()
		s.wantNoKeyStored()
		exported := s.exportedClients()
		for _, want := range []string{keyname.Hide(keys[0].Key), "ann", "ip:192.0.2.1", "bob"} {
			if !slices.Contains(exported, want) || s.log.count(want) == 0 {
				t.Errorf("the log or the export %q lacks %s", exported, want)
			}
		}
	})
}

func TestAKeyHasOneCounterWithAndWithoutSecret(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newKeySite(t, 3, level.Current)
		defer s.stop()
		secret := secretKey(apiKeyPrefix + "0123456789")
		unmarked := limit.Request{Key: secret.Key}
		check(t, s.nodes[0], secret)
		if v := check(t, s.nodes[1], unmarked); v.Remaining != 1 {
			t.Errorf("the second request gets %+v", v)
		}
		if _, err := s.nodes[2].Refund(t.Context(), unmarked); err != nil {
			t.Fatal(err)
		}
		s.wantLeft(3, limit.Request{Key: keyname.Hide(secret.Key)}) // the name from a log is not the key
		s.wantLeft(2, secret)

		for _, pasted := range []string{secret.Key, keyname.Hide(secret.Key)} {
			subject := status.Subject{Kind: status.KeySubject, Name: pasted}
			found, err := s.nodes[0].FindCustomer(t.Context(), subject, limit.Request{})
			if err != nil || !found.Known || found.Limits[0].Used != 3 {
				t.Errorf("a lookup of %s finds %+v, %v", pasted, found, err)
			}
			if _, err := s.nodes[1].ResetCustomer(t.Context(), status.ResetRequest{Subject: subject}, "ann"); err != nil {
				t.Fatal(err)
			}
			s.wantLeft(3, secret)
		}
		time.Sleep(2 * status.Step)
		s.wantNoKeyShown()
		s.wantNoKeyStored()
	})
}

func TestUpgradeConvertsTheCounters(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newKeySite(t, 3, level.Minimum)
		defer s.stop()
		usedUp, ann := apiKeys("busy"), limit.Request{Key: "ann"}
		idle := slices.DeleteFunc(apiKeys("idle"), func(req limit.Request) bool { return req.Tier == "login" }) // its window is short
		s.wantLeft(3, usedUp...)
		for _, req := range append(idle, ann) {
			check(t, s.nodes[0], req)
		}
		oldBackup := s.backup()
		if !bytes.Contains(oldBackup, []byte(apiKeyPrefix)) {
			t.Fatal("the cluster does not count under legacy names")
		}

		s.upgrade(0)
		s.upgrade(1)
		time.Sleep(2 * conversionDelay)
		if phase := s.nodes[0].counterPhase(); phase != countername.LegacyOnly {
			t.Fatalf("beside an older node, the phase is %d", phase)
		}
		s.wantNoKeyShown()

		s.upgrade(2)
		for end := time.Now().Add(2 * conversionDelay); time.Now().Before(end); time.Sleep(300 * time.Millisecond) {
			s.wantLeft(0, usedUp...)
		}
		s.wantNoKeyShown()
		s.wantNoKeyStored()
		s.wantLeft(2, append(idle, ann)...)
		if exported := s.exportedClients(); !slices.Contains(exported, "ann") || len(exported) != len(usedUp)+len(idle)+1 {
			t.Errorf("the export has %q", exported)
		}

		fresh := newKeySite(t, 1, level.Current)
		defer fresh.stop()
		fresh.restore(oldBackup)
		fresh.wantNoKeyStored()
		fresh.wantLeft(0, usedUp...)
		fresh.wantLeft(2, idle...)
	})
}

// Node 0 leads the conversion, and leaves in the middle of it.
func TestConversionOutlastsItsLeader(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newKeySite(t, 3, level.Minimum)
		defer s.stop()
		keys := apiKeys("old")
		s.wantLeft(3, keys...)
		for i := range s.nodes {
			s.upgrade(i)
		}
		for end := time.Now().Add(2 * conversionDelay); s.nodes[1].counterPhase() == countername.LegacyOnly; time.Sleep(100 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("the conversion does not begin:\n%s", &s.log.text)
			}
		}
		leader := s.nodes[0]
		s.nodes = s.nodes[1:]
		stop(t, leader)
		s.wantLeft(0, keys...)

		s.nodes = append(s.nodes, start(t, s.config(0)))
		time.Sleep(2 * conversionDelay)
		s.wantLeft(0, keys...)
		s.wantNoKeyStored()
	})
}

func TestOlderNodeJoinsAConvertedCluster(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newKeySite(t, 2, level.Current)
		defer s.stop()
		before, during := append(apiKeys("before"), limit.Request{Key: "ann"}), apiKeys("during")
		s.wantLeft(3, before...)

		s.level = level.Minimum
		s.nodes = append(s.nodes, start(t, s.config(2)))
		settle(t, s.nodes...)
		s.wantLeft(0, before...)
		s.wantLeft(3, during...)
		time.Sleep(5 * time.Second)

		s.upgrade(2)
		time.Sleep(2 * conversionDelay)
		s.wantLeft(0, slices.Concat(before, during)...)
		s.wantNoKeyStored()
	})
}

func TestRecordedDataIsConvertedWhole(t *testing.T) {
	t.Parallel()
	withEachRecording(t, func(t *testing.T, r recording, cfg Config) {
		r.copyDataTo(t, cfg.DataDir)
		n := start(t, cfg)
		defer stop(t, n)
		time.Sleep(2 * conversionDelay)
		if n.counterPhase() != countername.Converted || n.table.HasOutdated() {
			t.Fatalf("the phase is %d, and outdated counters remain: %t", n.counterPhase(), n.table.HasOutdated())
		}
		r.expectEverything(t, n)
	})
}

// A new instance has begun a cluster of its own, and then finds the instances of the previous release.
func TestConvertedClusterMeetsAnOlderCluster(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		started := 0
		s := twoClusters(t, parseRules(t, hashedRules), 1, func(cfg *Config) {
			if started++; started > 1 {
				cfg.Level = level.Minimum
			}
		})
		phases := []countername.Phase{s.smaller[0].counterPhase(), s.larger[0].counterPhase()}
		if !slices.Equal(phases, []countername.Phase{countername.Converted, countername.LegacyOnly}) {
			t.Fatalf("the phases are %v", phases)
		}
		requests := []limit.Request{{Key: "sk_new", Secret: true}, {Key: "ann"}, {Key: "sk_old", Secret: true}}
		for i, n := range []*Node{s.smaller[0], s.smaller[0], s.larger[0]} {
			check(t, n, requests[i])
		}
		nodes := s.meet(t)
		defer stop(t, nodes...)
		for _, req := range requests {
			for i, n := range nodes {
				if v := check(t, n, req); v.Remaining != v.Limit-2-int64(i) || v.Source == limit.SourceFallback {
					t.Errorf("%s gets %+v at %s", req.Key, v, n.Name())
				}
			}
		}
	})
}
