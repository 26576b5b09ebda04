package node

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/backup"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

const backupRules = `
tiers:
  default: [{name: quota, algorithm: fixed_window, limit: 3, window: month}]
  bucket: [{name: quota, algorithm: token_bucket, limit: 3, window: 30d}]
  leaky: [{name: quota, algorithm: leaky_bucket, limit: 3, burst: 2, delay: false, window: 30d}]
  counter: [{name: quota, algorithm: sliding_window_counter, limit: 3, window: 7d}]
  log: [{name: quota, algorithm: sliding_window_log, limit: 3, window: 7d}]
  login: [{name: quota, priority: 1, algorithm: fixed_window, limit: 3, window: 2m, block_for: 1d}]
  short: [{name: quota, priority: 1, algorithm: sliding_window_log, limit: 3, window: 10m}]
  busy: [{name: quota, algorithm: token_bucket, limit: 1000000, window: 30d}]
`

const otherRules = "tiers: {other: [{name: quota, algorithm: token_bucket, limit: 1, window: 1s}]}"

const backupSecrets = `
clients:
  sk_file: {secret: true, tier: bucket}
blocked:
  - {client: sk_banned_by_file, secret: true}
`

// site is a cluster with a network and a secret of its own.
type site struct {
	*memory
	t      *testing.T
	nodes  []*Node
	config func(i int) Config
}

// newSite starts a cluster. Each change is applied to the configuration of every node.
func newSite(t *testing.T, secret string, size int, names rules.Names, file string, changes ...func(i int, cfg *Config)) *site {
	s := &site{memory: newMemory(), t: t}
	s.config = func(i int) Config {
		cfg := s.memory.config(t, i, parseRules(t, file))
		cfg.Secrets = [][]byte{[]byte("the secret of " + secret)}
		cfg.Names = names
		for _, change := range changes {
			change(i, &cfg)
		}
		return cfg
	}
	for i := range size {
		s.nodes = append(s.nodes, start(t, s.config(i)))
	}
	settle(t, s.nodes...)
	return s
}

func (s *site) stop() { stop(s.t, s.nodes...) }

func (s *site) backup() []byte {
	s.t.Helper()
	var file bytes.Buffer
	if err := s.nodes[0].Backups().Take(s.t.Context(), &file); err != nil {
		s.t.Fatal(err)
	}
	return file.Bytes()
}

func (s *site) restore(file []byte) backup.Restored {
	s.t.Helper()
	r, err := s.nodes[len(s.nodes)-1].Backups().Restore(s.t.Context(), bytes.NewReader(file), backup.RestoreOptions{})
	if err != nil {
		s.t.Fatal(err)
	}
	return r
}

// useUp sends requests until one is denied, and returns how many were allowed.
func (s *site) useUp(req limit.Request) (allowed int) {
	s.t.Helper()
	for allowed < 100 && check(s.t, s.nodes[allowed%len(s.nodes)], req).Allowed {
		allowed++
	}
	return allowed
}

func (s *site) wantLeft(want int, requests ...limit.Request) {
	s.t.Helper()
	for _, req := range requests {
		if got := s.useUp(req); got != want {
			s.t.Errorf("%s in tier %q got %d requests, want %d", req.Key, req.Tier, got, want)
		}
	}
}

func (s *site) ban(key, body string) {
	s.t.Helper()
	name := rules.EntityName{Kind: rules.BlockedEntity, Name: "client=" + key}
	if _, err := s.nodes[0].PutListEntry(name, []byte(body), live.Precondition{}); err != nil {
		s.t.Fatal(err)
	}
}

func secretKey(key string) limit.Request { return limit.Request{Key: key, Secret: true} }

// customers returns requests of clients in all tiers with a long quota or a block.
func customers(each int) (all []limit.Request) {
	for _, tier := range []string{"default", "bucket", "leaky", "counter", "log", "login"} {
		for i := range each {
			all = append(all, limit.Request{Key: fmt.Sprintf("sk_%s_%d", tier, i), Tier: tier, Secret: i%4 > 0})
		}
	}
	return all
}

// backupUnderLoad uses up the quotas of some clients, and takes a backup while other checks are running.
func (s *site) backupUnderLoad(usedUp []limit.Request) []byte {
	for _, req := range usedUp {
		s.useUp(req)
	}
	var done atomic.Bool
	var load sync.WaitGroup
	defer load.Wait()
	defer done.Store(true)
	for _, n := range s.nodes {
		load.Go(func() {
			for i := 0; !done.Load(); i++ {
				n.Check(s.t.Context(), limit.Request{Key: fmt.Sprint("busy", i%5), Tier: "busy"})
				time.Sleep(time.Millisecond)
			}
		})
	}
	time.Sleep(20 * time.Millisecond)
	return s.backup()
}

func TestBackupRestoresIntoClustersOfAnySize(t *testing.T) {
	t.Parallel()
	for _, names := range []rules.Names{rules.PlainNames, rules.HashedNames} {
		t.Run(names.String(), func(t *testing.T) {
			if names == rules.PlainNames {
				longtest.Skip(t)
			}
			bubble.Test(t, func(t *testing.T) {
				usedUp := customers(8)
				source := newSite(t, "source", 3, names, backupRules)
				secret := fmt.Sprint(names == rules.HashedNames)
				source.ban("sk_banned", `{"secret":`+secret+`}`)
				if _, err := source.nodes[0].PutClient("sk_vip", []byte(`{"secret":`+secret+`,"overrides":{"quota":{"limit":9}}}`), live.Precondition{}); err != nil {
					t.Fatal(err)
				}
				check(t, source.nodes[0], secretKey("sk_vip"))
				file := source.backupUnderLoad(usedUp)
				source.stop()
				if names == rules.HashedNames && (bytes.Contains(file, []byte("sk_vip")) || bytes.Contains(file, []byte("sk_log_1"))) {
					t.Error("the backup has secret keys")
				}
				time.Sleep(time.Hour) // only their blocks deny the clients of the tier login now

				for _, size := range longtest.Size([]int{1}, []int{1, 5}) {
					target := newSite(t, "target", size, names, otherRules)
					target.restore(file)
					target.wantLeft(0, usedUp...)
					target.wantLeft(0, secretKey("sk_banned"))
					target.wantLeft(8, secretKey("sk_vip"))
					target.wantLeft(3, secretKey("sk_new"))
					if again := target.restore(file); len(again.Changes) > 0 {
						t.Errorf("the second restore changed %v", again.Changes)
					}
					target.wantLeft(0, secretKey("sk_vip"), secretKey("sk_new"))
					target.stop()
				}
			})
		})
	}
}

func TestRestoreKeepsAccounts(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		source := newSite(t, "source", 1, rules.HashedNames, `
tiers:
  default: [{name: quota, by: [account], algorithm: fixed_window, limit: 3, window: month}]
accounts:
  acme: {billing_day: 17, overrides: {quota: {limit: 6, until: 2000-01-10T00:00:00Z}}}
clients:
  sk_1: {secret: true, account: acme}
  sk_2: {secret: true, account: acme}
blocked: [{account: evil}]
`)
		check(t, source.nodes[0], secretKey("sk_1"))
		file := source.backup()
		source.stop()

		target := newSite(t, "target", 1, rules.HashedNames, otherRules)
		defer target.stop()
		target.restore(file)
		target.wantLeft(5, secretKey("sk_2"))
		target.wantLeft(0, limit.Request{Key: "k", Attributes: map[string]string{"account": "evil"}})
	})
}

func TestRestoreCountsTheTimeSinceTheBackup(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		early, late := limit.Request{Key: "early", Tier: "short"}, limit.Request{Key: "late", Tier: "short"}
		source := newSite(t, "source", 1, rules.PlainNames, backupRules)
		source.useUp(early)
		time.Sleep(time.Minute)
		source.useUp(late)
		file := source.backup()
		source.stop()
		time.Sleep(9 * time.Minute)

		target := newSite(t, "target", 1, rules.PlainNames, backupRules)
		defer target.stop()
		if r := target.restore(file); r.Counters != 1 || r.Expired != 1 {
			t.Errorf("restored %+v", r)
		}
		target.wantLeft(3, early)
		if v := check(t, target.nodes[0], late); v.Allowed || v.RetryAfter > time.Minute {
			t.Errorf("got %+v, want a denial for less than a minute", v)
		}
	})
}

func TestRestoreAndRefunds(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		source := newSite(t, "source", 1, rules.PlainNames, backupRules)
		defer source.stop()
		target := newSite(t, "target", 2, rules.PlainNames, backupRules)
		defer target.stop()
		refund := func(s *site, req limit.Request) {
			req.Cost = 3
			if _, err := s.nodes[0].Refund(t.Context(), req); err != nil {
				t.Fatal(err)
			}
		}
		inSource, inTarget, between := limit.Request{Key: "a"}, limit.Request{Key: "b"}, limit.Request{Key: "c"}
		for _, req := range []limit.Request{inSource, inTarget, between} {
			source.useUp(req)
			target.useUp(req)
		}
		refund(source, inSource)
		check(t, source.nodes[0], inSource)
		file := source.backup()
		refund(target, inTarget)
		target.restore(file)
		refund(target, between)
		target.restore(file)
		time.Sleep(5 * time.Second)            // for cached denials to expire
		target.wantLeft(0, inSource, inTarget) // a refund in one cluster is not taken out of the other's usage
		target.wantLeft(3, between)            // the second restore does not undo a refund
	})
}

// The target has its own hashed entries and counters, and loses neither when it takes over the backup's key.
func TestRestoreIntoAClusterThatHashesNames(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		source := newSite(t, "source", 1, rules.HashedNames, backupRules+backupSecrets)
		if _, err := source.nodes[0].PutClient("sk_file", []byte(`{"secret":true,"overrides":{"quota":{"limit":7}}}`), live.Precondition{}); err != nil {
			t.Fatal(err)
		}
		source.useUp(secretKey("sk_there"))
		file := source.backup()
		source.stop()

		target := newSite(t, "target", 2, rules.HashedNames, backupRules+backupSecrets+"  - {client: sk_only_here, secret: true}\n")
		target.useUp(secretKey("sk_here"))
		target.restore(file)
		denied := []limit.Request{secretKey("sk_there"), secretKey("sk_here"), secretKey("sk_banned_by_file"), secretKey("sk_only_here")}
		target.wantLeft(0, denied...)
		target.nodes = append(target.nodes, start(t, target.config(2)))
		settle(t, target.nodes...)
		time.Sleep(10 * time.Second)
		target.wantLeft(0, denied...)
		target.wantLeft(7, secretKey("sk_file"))
		for _, n := range target.nodes {
			if state, _ := n.RulesFile(); state != live.FileApplied || n.Rules().Lists().Len(rules.BlockedEntity) != 2 {
				t.Errorf("the rule file is %s on %s, with the rules %s", state, n.Name(), n.LimitsJSON())
			}
		}
		file = target.backup()
		target.stop()

		third := newSite(t, "third", 1, rules.HashedNames, otherRules)
		defer third.stop()
		third.restore(file)
		third.wantLeft(0, denied...)
	})
}

func TestRefusedRestoreChangesNothing(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		source := newSite(t, "source", 1, rules.HashedNames, backupRules)
		source.useUp(limit.Request{Key: "alice"})
		file := source.backup()
		source.stop()

		refused := func(target *site, file []byte, want string) {
			t.Helper()
			defer target.stop()
			n := target.nodes[0]
			before := n.RulesETag()
			_, err := n.Backups().Restore(t.Context(), bytes.NewReader(file), backup.RestoreOptions{})
			_, isBadFile := errors.AsType[*backup.FileError](err)
			_, isConflict := errors.AsType[*backup.ConflictError](err)
			if !isBadFile && !isConflict || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want a refusal with %q", err, want)
			}
			if n.RulesETag() != before {
				t.Errorf("%s: the rules have changed", want)
			}
			target.wantLeft(3, limit.Request{Key: "alice"})
		}
		refused(newSite(t, "target", 1, rules.HashedNames, backupRules), file[:len(file)-1], "truncated")
		refused(newSite(t, "target", 1, rules.PlainNames, backupRules), file, "names: hashed")
		ignoreCase := func(_ int, cfg *Config) { cfg.IgnorePathCase = true }
		refused(newSite(t, "target", 1, rules.HashedNames, backupRules, ignoreCase), file, "ignore_path_case: false")
		withBan := newSite(t, "target", 1, rules.HashedNames, backupRules)
		withBan.ban("sk_banned", `{"secret":true}`)
		refused(withBan, file, "would stop applying")
	})
}

func TestRestoreKeepsLongerBansAndFormerCounters(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		until := func(d time.Duration) string { return `{"until":"` + time.Now().Add(d).Format(time.RFC3339) + `"}` }
		source := newSite(t, "source", 1, rules.PlainNames, backupRules)
		source.ban("longer", until(time.Hour))
		source.ban("ended", until(5*time.Second))
		source.useUp(limit.Request{Key: "alice"})
		renamed := `{"rules":[{"name":"quota","counter":"plan","algorithm":"fixed_window","limit":3,"window":"month"}]}`
		if _, err := source.nodes[0].PutLimits("default", []byte(renamed), live.Precondition{}); err != nil {
			t.Fatal(err)
		}
		file := source.backup()
		source.stop()

		target := newSite(t, "target", 1, rules.PlainNames, otherRules)
		defer target.stop()
		target.ban("longer", `{}`)
		target.restore(file)
		if got := string(target.nodes[0].Rules().Lists().JSON(rules.BlockedEntity)); strings.Contains(got, "until") {
			t.Errorf("the bans are %s", got)
		}
		target.wantLeft(0, limit.Request{Key: "alice"}, limit.Request{Key: "longer"})
	})
}

func TestRestoredCountersAreReplicatedAndOnDisk(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		usedUp := customers(4)
		source := newSite(t, "source", 1, rules.HashedNames, backupRules)
		file := source.backupUnderLoad(usedUp)
		source.stop()

		dirs := []string{t.TempDir(), t.TempDir()}
		target := newSite(t, "target", 2, rules.HashedNames, backupRules, func(i int, cfg *Config) { cfg.DataDir = dirs[i] })
		target.restore(file)
		target.kill(0)
		crashed := t.TempDir()
		if err := os.CopyFS(crashed, os.DirFS(dirs[1])); err != nil {
			t.Fatal(err)
		}
		killed := target.nodes[0]
		target.nodes = target.nodes[1:]
		time.Sleep(time.Second)
		target.wantLeft(0, usedUp...)
		killed.Leave(t.Context())
		target.stop()

		// Each of two nodes has all counters, as their owner or as their replica.
		for _, name := range []string{"members", "members.before"} {
			os.Remove(crashed + "/" + name)
		}
		restarted := newSite(t, "target", 1, rules.HashedNames, backupRules, func(_ int, cfg *Config) { cfg.DataDir = crashed })
		defer restarted.stop()
		restarted.wantLeft(0, usedUp...)
	})
}

func TestRestoreWhileANodeLeaves(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		usedUp := customers(50)
		source := newSite(t, "source", 1, rules.PlainNames, backupRules)
		file := source.backupUnderLoad(usedUp)
		source.stop()

		target := newSite(t, "target", 3, rules.PlainNames, backupRules)
		var leaving sync.WaitGroup
		leaver := target.nodes[0]
		target.nodes = target.nodes[1:]
		leaving.Go(func() { leaver.Leave(t.Context()) })
		target.restore(file)
		leaving.Wait()
		target.wantLeft(0, usedUp...)
		target.stop()
	})
}

var newBackup = flag.String("new-backup", "", "write a backup for testdata to this file")

// Later releases must open the backups of earlier ones, so never rewrite a file in testdata. A bubble's clock always
// starts at the same time.
func TestBackupsOfEarlierReleasesRestore(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		usedUp := append(customers(2), secretKey("sk_file"))
		if *newBackup != "" {
			source := newSite(t, "source", 1, rules.HashedNames, backupRules+backupSecrets)
			defer source.stop()
			if err := os.WriteFile(*newBackup, source.backupUnderLoad(usedUp), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		file, err := os.ReadFile("testdata/format-1.backup")
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour)
		target := newSite(t, "target", 1, rules.HashedNames, otherRules)
		defer target.stop()
		target.restore(file)
		target.wantLeft(0, usedUp...)
		target.wantLeft(0, secretKey("sk_banned_by_file"))
		target.wantLeft(3, secretKey("sk_new"))
	})
}
