package node

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ring"
)

// Each release up to 0.3.0 has written a data directory in testdata/released; see recording for the later releases.
// It ran as node-0 with rules.yaml and no secret.
// The admin API moved bob to the tier fixed, and alice, bob and carol each used 4 of their 10 units. With 0.3.0,
// dave also got an override of 20, used 9 units and had 2 refunded, and mallory was blocked.
func TestDataOfEveryReleaseOpens(t *testing.T) {
	t.Parallel()
	shortlyAfterWriting := time.Date(2026, 12, 28, 4, 0, 0, 0, time.UTC)
	type state struct {
		rule      string
		remaining int64 // after one more check
	}
	for release, clients := range map[string]map[string]state{
		"0.1.0": {"alice": {"bucket", 9}, "bob": {"fixed", 9}, "carol": {"log", 9}}, // it stored only the rules
		"0.2.0": {"alice": {"bucket", 5}, "bob": {"fixed", 5}, "carol": {"log", 5}},
		"0.3.0": {"alice": {"bucket", 5}, "bob": {"fixed", 5}, "carol": {"log", 5}, "dave": {"bucket", 12}},
	} {
		bubble.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(shortlyAfterWriting))
			ruleFile, err := os.ReadFile("testdata/released/rules.yaml")
			if err != nil {
				t.Fatal(err)
			}
			var log logged
			cfg := newMemoryWithRing(ring.Defaults()).config(t, 0, parseRules(t, string(ruleFile)))
			removeSecret(&cfg)
			cfg.DataDir, cfg.Logger = t.TempDir(), log.logger()
			if err := os.CopyFS(cfg.DataDir, os.DirFS(filepath.Join("testdata", "released", release))); err != nil {
				t.Fatal(err)
			}
			n := start(t, cfg)
			defer stop(t, n)
			for client, want := range clients {
				if v := check(t, n, limit.Request{Key: client}); v.Rule.Name != want.rule || v.Remaining != want.remaining {
					t.Errorf("%s: %s gets %+v, want %+v", release, client, v, want)
				}
			}
			if blocked := !check(t, n, limit.Request{Key: "mallory"}).Allowed; blocked != (release == "0.3.0") {
				t.Errorf("%s: mallory is blocked: %t", release, blocked)
			}
			if log.count("level=WARN")+log.count("level=ERROR") > 0 {
				t.Errorf("%s: the log has:\n%s", release, &log.text)
			}
		})
	}
}
