package node

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

const tenAYear = "tiers: {default: [{name: paid, algorithm: fixed_window, limit: 10, window: 8760h}]}"

// loneConfig is for a process with a network of its own, like a container. Each number is another host name.
func loneConfig(t *testing.T, number int, dir, ruleFile string) Config {
	t.Helper()
	cfg := newMemory().config(t, number, new(rules.Set))
	cfg.Join = nil
	cfg.DefaultDataDir.Path = dir
	if ruleFile != "" {
		cfg.Rules = parseRules(t, ruleFile)
	}
	return cfg
}

func startAtOnce(t *testing.T, cfg Config) *Node {
	t.Helper()
	began := time.Now()
	n := start(t, cfg)
	if err := n.Serving(); err != nil || time.Since(began) > 2*time.Second {
		t.Fatalf("after %v: %v", time.Since(began), err)
	}
	return n
}

func banClient(t *testing.T, n *Node, key string) {
	t.Helper()
	name := rules.EntityName{Kind: rules.BlockedEntity, Name: "client=" + key}
	if _, err := n.PutListEntry(name, []byte(`{}`), live.Precondition{}); err != nil {
		t.Fatal(err)
	}
}

func expectAllowed(t *testing.T, n *Node, key string, cost int64, want bool) {
	t.Helper()
	if v := check(t, n, limit.Request{Key: key, Cost: cost}); v.Allowed != want {
		t.Errorf("%s: %d for %s: allowed is %v", n.Name(), cost, key, v.Allowed)
	}
}

func warnsOfForgetting(n *Node) bool {
	return slices.ContainsFunc(n.Warnings(), func(w string) bool { return strings.HasPrefix(w, "a restart will forget") })
}

func TestTheFirstCheckAfterARestartFollowsTheRuleFile(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		n := startAtOnce(t, loneConfig(t, 0, dir, tenAYear))
		expectAllowed(t, n, "ann", 10, true)
		banClient(t, n, "mallory")
		leaveAll(t, n)

		n = startAtOnce(t, loneConfig(t, 1, dir, strings.Replace(tenAYear, "limit: 10", "limit: 12", 1)))
		expectAllowed(t, n, "ann", 2, true)
		expectAllowed(t, n, "ann", 1, false)
		leaveAll(t, n)

		n = startAtOnce(t, loneConfig(t, 2, dir, ""))
		expectAllowed(t, n, "ann", 1, true)
		expectAllowed(t, n, "mallory", 1, false)
		stop(t, n)
	})
}

func TestAnOverlappingRestartKeepsWhatBothProcessesKnew(t *testing.T) {
	t.Parallel()
	const tenAMinute = "tiers: {default: [{name: short, algorithm: sliding_window_log, limit: 10, window: 1m}]}"
	for _, noPorts := range []bool{true, false} {
		bubble.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			process := func(number int) *Node {
				cfg := loneConfig(t, number, dir, tenAMinute)
				cfg.NoPorts = noPorts
				return startAtOnce(t, cfg)
			}
			old := process(0)
			expectAllowed(t, old, "before", 10, true)
			expectAllowed(t, old, "both", 2, true)
			banClient(t, old, "banned-before")
			time.Sleep(answerEvery / 2) // it writes its member list

			next := process(1)
			expectAllowed(t, next, "before", 1, false)
			expectAllowed(t, next, "banned-before", 1, false)
			expectAllowed(t, old, "during", 10, true)
			banClient(t, old, "banned-during")
			time.Sleep(2 * answerEvery)
			expectAllowed(t, next, "during", 1, false)
			expectAllowed(t, next, "banned-during", 1, false)
			if next.metrics.DiskFails() || len(next.Warnings()) > 0 {
				t.Errorf("the new process reports a problem: %v", next.Warnings())
			}

			expectAllowed(t, old, "both", 1, true)
			expectAllowed(t, next, "both", 4, true)
			expectAllowed(t, next, "new", 10, true)
			banClient(t, next, "banned-by-new")
			expectAllowed(t, old, "last", 10, true)
			banClient(t, old, "banned-last")
			leaveAll(t, old)
			time.Sleep(2 * pollEvery)
			expectAllowed(t, next, "last", 1, false)
			leaveAll(t, next)

			third := process(2)
			for _, key := range []string{"before", "during", "new", "last", "banned-before", "banned-during", "banned-by-new", "banned-last"} {
				expectAllowed(t, third, key, 1, false)
			}
			expectAllowed(t, third, "both", 3, true)
			expectAllowed(t, third, "both", 1, false)
			stop(t, third)
		})
	}
}

// portless starts a lone node without ports, as a Go program does.
func portless(t *testing.T, dir, ruleFile string) *Node {
	t.Helper()
	cfg := loneConfig(t, 0, dir, ruleFile)
	cfg.NoPorts = true
	return startAtOnce(t, cfg)
}

func TestOverlappingProcessesMayStopInAnyOrder(t *testing.T) {
	t.Parallel()
	orders := [][]int{{0, 1, 2}, {2, 1, 0}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}}
	pauses := []time.Duration{0, pollEvery / 2, answerTime}
	for _, order := range orders[:longtest.Size(2, len(orders))] {
		for _, pause := range pauses[:longtest.Size(1, len(pauses))] {
			bubble.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				processes := []*Node{portless(t, dir, tenAYear), portless(t, dir, tenAYear), portless(t, dir, tenAYear)}
				for i, n := range processes {
					expectAllowed(t, n, "all", 3, true)
					banClient(t, n, "banned-"+strconv.Itoa(i))
				}
				for _, i := range order {
					expectAllowed(t, processes[i], "last-"+strconv.Itoa(i), 10, true)
					leaveAll(t, processes[i])
					time.Sleep(pause)
				}
				next := portless(t, dir, tenAYear)
				for i := range processes {
					expectAllowed(t, next, "last-"+strconv.Itoa(i), 1, false)
					expectAllowed(t, next, "banned-"+strconv.Itoa(i), 1, false)
				}
				expectAllowed(t, next, "all", 1, true)
				expectAllowed(t, next, "all", 1, false)
				stop(t, next)
			})
		}
	}
}

func TestARollbackKeepsUsageAndBansButNotTheRuleFile(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		old := portless(t, dir, tenAYear)
		rolledBack := portless(t, dir, strings.Replace(tenAYear, "limit: 10", "limit: 12", 1)+"\nblocked: [{client: eve}]")
		expectAllowed(t, rolledBack, "eve", 1, false)
		expectAllowed(t, rolledBack, "ann", 10, true)
		banClient(t, rolledBack, "bob")
		leaveAll(t, rolledBack)
		time.Sleep(answerTime)
		expectAllowed(t, old, "ann", 1, false)
		expectAllowed(t, old, "bob", 1, false)
		expectAllowed(t, old, "eve", 1, true)
		stop(t, old)
	})
}

func TestResetsAndRefundsSurviveAnOverlap(t *testing.T) {
	t.Parallel()
	for _, isRollback := range []bool{false, true} {
		bubble.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			ending := portless(t, dir, tenAYear)
			expectAllowed(t, ending, "reset", 10, true)
			expectAllowed(t, ending, "refunded", 6, true)
			staying := portless(t, dir, tenAYear)
			if isRollback {
				ending, staying = staying, ending
			}
			expectAllowed(t, staying, "reset", 1, false)
			expectAllowed(t, staying, "refunded", 4, true)
			_, resetErr := ending.Reset(t.Context(), limit.Request{Key: "reset"}, "")
			_, refundErr := ending.Refund(t.Context(), limit.Request{Key: "refunded", Cost: 3})
			if err := errors.Join(resetErr, refundErr); err != nil {
				t.Fatal(err)
			}
			expectAllowed(t, ending, "reset", 2, true)
			leaveAll(t, ending)
			time.Sleep(answerTime)
			expectAllowed(t, staying, "reset", 1, true)
			leaveAll(t, staying)

			next := portless(t, dir, tenAYear)
			for key, left := range map[string]int64{"reset": 7, "refunded": 3} {
				expectAllowed(t, next, key, left, true)
				expectAllowed(t, next, key, 1, false)
			}
			stop(t, next)
		})
	}
}

func TestAFollowerWarnsWhileTheOverlapLastsTooLong(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		first, second := portless(t, dir, tenAYear), portless(t, dir, tenAYear)
		time.Sleep(usualOverlap + answerTime)
		if !slices.Contains(second.Warnings(), overdueWarning(dir)) {
			t.Errorf("the warnings are %q", second.Warnings())
		}
		leaveAll(t, first)
		time.Sleep(answerTime)
		if len(second.Warnings()) > 0 {
			t.Errorf("after the overlap, the warnings are %q", second.Warnings())
		}
		stop(t, second)
	})
}

func TestTwoDeploymentsWithOneNameLoseTheDefaultDirectory(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		production := startAtOnce(t, loneConfig(t, 0, dir, tenAYear))
		staging := startAtOnce(t, loneConfig(t, 1, dir, tenAYear))
		time.Sleep(longestOverlap + time.Minute)
		if !warnsOfForgetting(production) || !warnsOfForgetting(staging) {
			t.Errorf("the warnings are %q and %q", production.Warnings(), staging.Warnings())
		}
		expectAllowed(t, production, "ann", 10, true)
		leaveAll(t, production)
		time.Sleep(time.Minute)
		expectAllowed(t, staging, "ann", 10, true)
		leaveAll(t, staging)
		staging = startAtOnce(t, loneConfig(t, 1, dir, tenAYear))
		expectAllowed(t, staging, "ann", 10, true)
		stop(t, staging)
	})
}

func TestANodeServesWithoutAUsableDefaultDirectory(t *testing.T) {
	t.Parallel()
	later := t.TempDir()
	const laterRules = "ringlimit-rules/2\n"
	rulesFile := live.FileIn(later).Path()
	if err := os.WriteFile(rulesFile, []byte(laterRules), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []DefaultDataDir{{Err: errors.New("no home")}, {Path: filepath.Join(rulesFile, "below a file")}, {Path: later}} {
		bubble.Test(t, func(t *testing.T) {
			cfg := loneConfig(t, 0, "", tenAYear)
			cfg.DefaultDataDir = dir
			n := startAtOnce(t, cfg)
			expectAllowed(t, n, "ann", 10, true)
			if !warnsOfForgetting(n) || n.metrics.DiskFails() {
				t.Errorf("%v: the warnings are %q", dir, n.Warnings())
			}
			stop(t, n)
		})
	}
	if content, _ := os.ReadFile(rulesFile); string(content) != laterRules {
		t.Errorf("the file of a later version has become %q", content)
	}
}

func TestNodesOfOneProcessGetDifferentDefaultDirectories(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "app")
	reserve := func(want string) (release func() error) {
		cfg := Config{DefaultDataDir: DefaultDataDir{Path: dir}}
		release = cfg.reserveDefaultDataDir()
		if cfg.DefaultDataDir.Path != want {
			t.Errorf("got %s, want %s", cfg.DefaultDataDir.Path, want)
		}
		return release
	}
	releaseFirst := reserve(dir)
	releaseSecond := reserve(dir + "#2")
	if err := errors.Join(releaseFirst(), reserve(dir)(), releaseSecond()); err != nil {
		t.Error(err)
	}
}

func TestADefaultDirectoryMakesNoNodeWaitForThoseThatJoinedIt(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		set := parseRules(t, tenAYear)
		cfg := m.config(t, 0, set)
		cfg.DefaultDataDir.Path = t.TempDir()
		first := start(t, cfg)
		joined := start(t, m.config(t, 1, set))
		settle(t, first, joined)
		expectAllowed(t, first, "ann", 10, true)
		stop(t, first)
		first = start(t, cfg)
		settle(t, first, joined)
		expectAllowed(t, first, "ann", 1, false)
		stop(t, first)
		stop(t, joined)
		began := time.Now()
		first = start(t, cfg)
		if took := time.Since(began); took > 5*time.Second { // it tries the other's address, but does not wait 10 seconds
			t.Errorf("the start took %v", took)
		}
		stop(t, first)
	})
}
