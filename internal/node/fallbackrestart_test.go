package node

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/forward/fallback/sharers"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// The node waits for two others that never come, so on_failure decides all its checks.
func TestARestartGivesNoSecondShare(t *testing.T) {
	const regions, nodes = 2, 3
	for name, test := range map[string]struct {
		names  rules.Names
		global bool
		share  int
	}{
		"plain":               {share: 100 / nodes},
		"hashed names":        {names: rules.HashedNames, share: 100 / nodes},
		"both names":          {names: rules.BothNames, share: 100 / nodes},
		"global limit":        {global: true, share: globalLimit / regions / nodes},
		"global limit hashed": {global: true, names: rules.HashedNames, share: globalLimit / regions / nodes},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				p := newPlanet(t)
				dir := t.TempDir()
				checksPerRun := test.share * 2 / 3
				var allowed [3]int
				for run := range allowed {
					cfg := p.memory.config(t, 1, parseRules(t, eachAlgorithm))
					if test.global {
						cfg = p.config(1, p.rules(regions))
					}
					cfg.Names = test.names
					cfg.DataDir = dir
					cfg.Expect = nodes
					n := start(t, cfg)
					for range checksPerRun {
						if check(t, n, limit.Request{Key: "alice", Secret: true}).Allowed {
							allowed[run]++
						}
					}
					stop(t, n)
				}
				if want := [3]int{checksPerRun, test.share - checksPerRun, 0}; allowed != want {
					t.Errorf("the three runs allowed %v, want %v", allowed, want)
				}
				saved, err := os.ReadFile(filepath.Join(dir, "fallback-counters"))
				if err != nil {
					t.Fatal(err)
				}
				if bytes.Contains(saved, []byte("alice")) {
					t.Error("the file has the key")
				}
			})
		})
	}
}

// unreplicated has a rule without copies, so that on_failure: local always uses shares.
const unreplicated = `
tiers:
  default:
    - {name: all, algorithm: token_bucket, limit: 100, window: 24h, durability: none}
`

func TestTheShareOfAMissingMemberStaysReserved(t *testing.T) {
	for absence, want := range map[time.Duration]int64{time.Second: 33, sharers.Reserved + time.Second: 50} {
		bubble.Test(t, func(t *testing.T) {
			m := newMemory()
			nodes := cluster(t, m, 3, parseRules(t, unreplicated))
			defer stop(t, nodes[:2]...)
			stop(t, nodes[2])
			time.Sleep(absence)
			m.isolate(1)
			defer m.heal(1)
			var v limit.Verdict
			for key := 0; v.Source != limit.SourceFallback && key < 100; key++ {
				v = check(t, nodes[0], limit.Request{Key: strconv.Itoa(key)})
			}
			if v.Limit != want {
				t.Errorf("after %v, the share is %d, want %d", absence, v.Limit, want)
			}
		})
	}
}

// The cluster was created with another secret, so the waiting node changes its hash seed when it joins.
func TestJoiningGivesNoSecondShare(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		set := parseRules(t, unreplicated)
		cfg := m.config(t, 1, set)
		cfg.Expect = 2
		waiting := start(t, cfg)
		takeShares := func() (allowed, denied int) {
			for key := range 20 {
				v := check(t, waiting, limit.Request{Key: strconv.Itoa(key), Cost: 30})
				switch {
				case v.Source != limit.SourceFallback:
				case v.Allowed:
					allowed++
				default:
					denied++
				}
			}
			return allowed, denied
		}
		if allowed, _ := takeShares(); allowed != 20 {
			t.Errorf("while waiting, the node allowed %d clients, want 20", allowed)
		}

		cfg = m.config(t, 0, set)
		cfg.Join = nil
		bornWith(t, &cfg, anotherBirth)
		nodes := []*Node{start(t, cfg), waiting}
		defer stop(t, nodes...)
		awaitOne(t, nodes)
		m.isolate(0)
		defer m.heal(0)
		if allowed, denied := takeShares(); allowed > 0 || denied == 0 {
			t.Errorf("after joining, on_failure allowed %d clients and denied %d, want only denials", allowed, denied)
		}
	})
}
