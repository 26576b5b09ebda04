package node

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

const rulesWithKeys = `
tiers:
  default: [{name: monthly, algorithm: fixed_window, limit: 3, window: month}]
  paid: [{name: monthly, algorithm: fixed_window, limit: 6, window: month}]
clients:
  sk_in_file: {tier: paid}
  sk_edited: {tier: paid}
  alice: {tier: paid, secret: false}
blocked: [{client: sk_banned_in_file}]
`

// nameKeys makes a change of each kind that names a key.
func (s *site) nameKeys() {
	s.t.Helper()
	n, none := s.nodes[0], live.Precondition{}
	until := time.Now().Add(24 * time.Hour).UTC().Format(time.RFC3339)
	_, upgradeErr := n.PutClient("sk_upgraded", []byte(`{"tier":"paid"}`), none)
	_, editErr := n.DeleteClient("sk_edited", none)
	_, raiseErr := n.PutRaise("client=sk_raised&rule=monthly", []byte(`{"limit":5,"until":"`+until+`"}`), none)
	if upgradeErr != nil || editErr != nil || raiseErr != nil {
		s.t.Fatal(upgradeErr, editErr, raiseErr)
	}
	s.ban("sk_banned", "{}")
}

// wantEntriesApply checks the limits that the keys of rulesWithKeys and nameKeys get. A limit of 0 stands for a ban.
func (s *site) wantEntriesApply() {
	s.t.Helper()
	want := map[string]int64{"sk_in_file": 6, "sk_edited": 3, "alice": 6, "sk_upgraded": 6, "sk_raised": 5, "sk_banned": 0, "sk_banned_in_file": 0}
	for _, n := range s.nodes {
		for key, units := range want {
			for _, req := range []limit.Request{{Key: key}, secretKey(key)} {
				if v := check(s.t, n, req); v.Limit != units {
					s.t.Fatalf("at %s, %+v gets %+v, want a limit of %d", n.Name(), req, v, units)
				}
			}
		}
	}
}

// storedRules returns all that the nodes show and store of the rules and their history.
func (s *site) storedRules() string {
	var all []byte
	for _, n := range s.nodes {
		shown, _ := json.Marshal([]any{json.RawMessage(n.LimitsJSON()), n.Raises(), n.history.Items()})
		all = append(all, shown...)
		for _, pattern := range []string{"replicated-rules*", "history*"} {
			files, _ := filepath.Glob(filepath.Join(n.cfg.DataDir, pattern))
			for _, name := range files {
				content, _ := os.ReadFile(name)
				all = append(all, content...)
			}
		}
	}
	return string(all)
}

func (s *site) wantNoKeys() {
	s.t.Helper()
	time.Sleep(5 * time.Second) // the history is saved in rounds
	all := s.storedRules()
	if at := strings.Index(all, "sk_"); at >= 0 {
		s.t.Errorf("a key is readable in %.300s", all[max(0, at-100):])
	}
	if !strings.Contains(all, `"alice"`) {
		s.t.Error("the key with secret: false is not readable")
	}
}

// inDirectories gives each node a data directory that lasts over restarts.
func inDirectories(t *testing.T) func(int, *Config) {
	dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	return func(i int, cfg *Config) { cfg.DataDir = dirs[i] }
}

func TestNewClusterStoresNoKeys(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newSite(t, "a", 3, rules.PlainNames, rulesWithKeys, inDirectories(t))
		defer s.stop()
		s.nameKeys()
		s.wantEntriesApply()
		s.wantNoKeys()
		s.wantLeft(3, limit.Request{Key: keyname.Hide("sk_in_file")}, secretKey(keyname.Hide("sk_raised"))) // a name is no key
	})
}

func TestHiddenEntriesSurviveTheWayToHashedNames(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newSite(t, "a", 1, rules.PlainNames, rulesWithKeys, inDirectories(t))
		defer s.stop()
		s.nameKeys()
		for _, names := range []rules.Names{rules.BothNames, rules.HashedNames} {
			s.stop()
			cfg := s.config(0)
			cfg.Names = names
			s.nodes[0] = start(t, cfg)
			time.Sleep(2 * time.Minute)
			s.wantEntriesApply()
			s.wantNoKeys()
		}
	})
}

func TestHidingDoesNotLetMistakesPass(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newSite(t, "a", 1, rules.PlainNames, rulesWithKeys)
		defer s.stop()
		for _, id := range []string{`"sk_quoted"`, "ip:192.0.2.300", "caf\xe9"} {
			if written, err := s.nodes[0].PutClient(id, []byte(`{"tier":"paid"}`), live.Precondition{}); err == nil {
				t.Errorf("%q is stored as %s", id, written.Name)
			}
		}
	})
}

func TestUserNamesStayReadable(t *testing.T) {
	t.Parallel()
	for _, key := range []string{"header:X-Auth-User", "header:X-API-Key:plain"} {
		bubble.Test(t, func(t *testing.T) {
			identity, _ := httpfront.NewIdentity(httpfront.IdentityConfig{Key: []string{key}})
			s := newSite(t, "a", 1, rules.PlainNames, rulesWithKeys, func(_ int, cfg *Config) { cfg.Identity = identity })
			defer s.stop()
			s.ban("mallory", "{}")
			s.ban("sk_marked", `{"secret":true}`)
			time.Sleep(time.Minute)
			all := s.storedRules()
			if !strings.Contains(all, "sk_in_file") || !strings.Contains(all, "banned the key mallory") || strings.Contains(all, "sk_marked") {
				t.Errorf("with %s, the node has %s", key, all)
			}
			s.wantLeft(0, secretKey("mallory"), secretKey("sk_marked"))
		})
	}
}
