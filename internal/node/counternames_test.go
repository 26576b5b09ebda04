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

	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

const apiKeyPrefix = "sk_live_"

// keySite is a site with data directories and one log.
type keySite struct {
	*site
	dir string
	log logged
}

func newKeySite(t *testing.T, size int, changes ...func(i int, cfg *Config)) *keySite {
	s := &keySite{dir: t.TempDir()}
	s.site = newSite(t, "keys", size, rules.PlainNames, backupRules, func(i int, cfg *Config) {
		cfg.DataDir = filepath.Join(s.dir, fmt.Sprint(i))
		if err := os.MkdirAll(cfg.DataDir, 0o700); err != nil {
			t.Fatal(err)
		}
		cfg.Logger, cfg.LogRefusals, cfg.LogClients, cfg.LogQuotas = s.log.logger(), true, true, 80
		cfg.Join = []string{host(0) + ":7703", host(1) + ":7703"}[:min(size, 2)]
		for _, change := range changes {
			change(i, cfg)
		}
	})
	return s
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
		s := newKeySite(t, 3)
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
		s := newKeySite(t, 3)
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
