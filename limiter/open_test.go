package limiter

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

const secret = "0123456789abcdef0123456789abcdef"

func mustOpen(t *testing.T, environ ...string) *Limiter {
	t.Helper()
	// A log is exact even if the test crosses the end of a window.
	rl, err := open(t.Context(), environ, []Option{Logger(slog.New(slog.DiscardHandler)), Algorithm(limit.SlidingWindowLog)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { mustClose(t, rl) })
	return rl
}

func mustClose(t *testing.T, rl *Limiter) {
	t.Helper()
	if err := rl.Close(); err != nil {
		t.Error(err)
	}
}

func writeFile(t *testing.T, name, content string) string {
	t.Helper()
	if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestProgramsWithoutVariablesCountAlone(t *testing.T) {
	for range 2 {
		rl := mustOpen(t)
		expect(t, "allowed", passed(rl.Limit("ip", 3, time.Hour)(ok()), "/"), 3)
		for _, problem := range rl.embedded.node.Status(t.Context()).Problems {
			expect(t, fmt.Sprint(problem), strings.Contains(fmt.Sprint(problem), "no limits"), false)
		}
		expect(t, "the peer address", rl.embedded.node.PeerAddr(), "")
	}
}

func TestUsageSurvivesARestartWithADataDirectory(t *testing.T) {
	dir := "RINGLIMIT_DATA_DIR=" + t.TempDir()
	before := mustOpen(t, dir)
	expect(t, "before", passed(before.Limit("ip", 3, time.Hour)(ok()), "/"), 3)
	mustClose(t, before)
	expect(t, "with a limit of 5", passed(mustOpen(t, dir).Limit("ip", 5, time.Hour)(ok()), "/"), 2)
}

func TestOpenRefusesWhatTheServerRefuses(t *testing.T) {
	for variable, want := range map[string]string{
		"RINGLIMIT_PEER=0.0.0.0:7702":     "RINGLIMIT_SECRET_FILE",
		"RINGLIMIT_SECRET=short":          "RINGLIMIT_SECRET: the secret is 5 bytes long",
		"RINGLIMIT_OLD_SECRET=" + secret:  "needs the new secret in RINGLIMIT_SECRET",
		"RINGLIMIT_DEADLINE=50":           "RINGLIMIT_DEADLINE",
		"RINGLIMIT_TRUSTED_PROXIES=lb":    "RINGLIMIT_TRUSTED_PROXIES",
		"RINGLIMIT_RULES=missing.yaml":    "RINGLIMIT_RULES",
		"RINGLIMIT_SECRET_FILE=missing":   "RINGLIMIT_SECRET_FILE",
		"RINGLIMIT_CALLER_LIMITS=false":   "RINGLIMIT_CALLER_LIMITS",
		"RINGLIMIT_ZONE=not;a;valid;zone": "RINGLIMIT_ZONE",
		"RINGLIMIT_CONFIG=ringlimit.yaml": "RINGLIMIT_CONFIG: an embedded node reads no settings file",
	} {
		if _, err := open(t.Context(), []string{variable}, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: the error is %v, and should mention %s", variable, err, want)
		}
	}
}

func TestOpenWarnsOfVariablesWithoutEffect(t *testing.T) {
	var logs bytes.Buffer
	environ := []string{"RINGLIMIT_JION=peers", "RINGLIMIT_HTTP=0.0.0.0:7700", "RINGLIMIT_ADMIN=0.0.0.0:7704"}
	rl, err := open(t.Context(), environ, []Option{Logger(slog.New(slog.NewTextHandler(&logs, nil)))})
	if err != nil {
		t.Fatal(err)
	}
	mustClose(t, rl)
	for _, want := range []string{"RINGLIMIT_JION: unknown", "RINGLIMIT_HTTP: has no effect", "RINGLIMIT_ADMIN: has no effect"} {
		if !strings.Contains(logs.String(), want) {
			t.Errorf("the log lacks %q:\n%s", want, &logs)
		}
	}
}

func TestTheRuleFileReloadsAndBlocksApplyToLimits(t *testing.T) {
	t.Parallel()
	file := writeFile(t, filepath.Join(t.TempDir(), "rules.yaml"), "tiers: {default: [{name: all, algorithm: sliding_window_log, limit: 2, window: 1h}]}")
	rl := mustOpen(t, "RINGLIMIT_RULES="+file, "RINGLIMIT_TRUSTED_PROXIES=192.0.2.1")
	byRules := rl.RulesHandler(ok())
	expect(t, "by the rules", passed(byRules, "/", "X-Forwarded-For", "198.51.100.1"), 2)
	expect(t, "another address", passed(byRules, "/", "X-Forwarded-For", "198.51.100.2"), 2)

	writeFile(t, file, "blocked: [{ip: 198.51.100.1}]")
	limited := rl.Limit("ip", 100_000, time.Hour)(ok())
	for began := time.Now(); send(limited, "/", "X-Forwarded-For", "198.51.100.1").Code == http.StatusOK; time.Sleep(20 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			t.Fatal("the changed file was not applied")
		}
	}
}

func TestReplicasAllowExactlyTheLimitThroughARollingDeploy(t *testing.T) {
	t.Parallel()
	secretFile := writeFile(t, filepath.Join(t.TempDir(), "secret"), secret)
	started, seed := 0, ""
	start := func() *Limiter {
		started++
		rl := mustOpen(t, fmt.Sprint("RINGLIMIT_NAME=app-", started), "RINGLIMIT_JOIN="+seed, "RINGLIMIT_SECRET_FILE="+secretFile,
			"RINGLIMIT_PEER=127.0.0.1:0", "RINGLIMIT_GOSSIP=127.0.0.1:0", "RINGLIMIT_DEADLINE=30s", "RINGLIMIT_DRAIN_TIMEOUT=1m")
		for rl.Node().Serving() != nil { // on a busy machine, Open may return before the node serves
			time.Sleep(10 * time.Millisecond)
		}
		seed = rl.Node().GossipAddr()
		return rl
	}
	allowed := map[string]int{}
	load := func(replicas []*Limiter) {
		for _, rl := range replicas {
			h := rl.Limit("api", 10, time.Hour, By(userOf))(ok())
			for i := range 20 {
				target := fmt.Sprint("/?user=", i)
				if send(h, target).Code == http.StatusOK {
					allowed[target]++
				}
			}
		}
	}

	replicas := []*Limiter{start(), start(), start()}
	load(replicas)
	for i, old := range replicas {
		replicas[i] = start()
		mustClose(t, old)
		load(replicas)
	}
	expect(t, "users", len(allowed), 20)
	for target, n := range allowed {
		expect(t, target, n, 10)
	}
}

func call(h http.Handler, from, method, path, body string, headers ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, "http://localhost"+path, strings.NewReader(body))
	r.RemoteAddr = from
	r.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

const local, elsewhere = "127.0.0.1:1", "192.0.2.9:1"

func TestCommandsCoverTheLimitsInTheCode(t *testing.T) {
	rl := mustOpen(t)
	sms := rl.Limit("sms", 2, time.Hour, By(userOf))(ok())
	mail := rl.Limit("mail", 3, time.Hour, By(userOf))(ok())
	byAddress := rl.Limit("ip", 4, time.Hour)(ok())
	state := func() string {
		return fmt.Sprint(passed(sms, "/?user=ann"), passed(mail, "/?user=ann"), passed(byAddress, "/"))
	}
	expect(t, "at first", state(), "2 3 4")

	admin := rl.Admin()
	for _, step := range []struct{ method, path, body, answer, allowed string }{
		{"POST", "/v1/usage", `{"key":"ann"}`, `"rule":"sms","limit":2,"used":2`, "0 0 0"},
		{"POST", "/v1/usage", `{"key":"192.0.2.1","ip":"192.0.2.1"}`, `"rule":"ip","limit":4,"used":4`, "0 0 0"},
		{"POST", "/v1/check", `{"key":"ann"}`, `"allowed":true`, "0 0 0"},
		{"POST", "/v1/reset", `{"key":"ann","rule":"sms"}`, `"cleared":[{"rule":"sms"}]`, "2 0 0"},
		{"POST", "/v1/reset", `{"key":"ann"}`, `"cleared":[{"rule":"mail"},{"rule":"sms"}]`, "2 3 0"},
		{"POST", "/v1/reset", `{"key":"192.0.2.1","ip":"192.0.2.1"}`, `"cleared":[{"rule":"ip"}]`, "0 0 4"},
		{"POST", "/v1/reset", `{"key":"ann","rule":"fax"}`, "its rules are mail, sms", "0 0 0"},
		{"POST", "/v1/reset", `{"key":"bob","rule":"sms"}`, `"cleared":[]`, "0 0 0"},
		{"POST", "/v1/lookup", `{"search":"ann"}`, `"state":"denied"`, "0 0 0"},
		{"GET", "/metrics", "", "ringlimit_checks_total", "0 0 0"},
		{"GET", "/", "", "<html", "0 0 0"},
	} {
		answer := call(admin, local, step.method, step.path, step.body).Body.String()
		if !strings.Contains(answer, step.answer) {
			t.Errorf("%s %s: %.500s", step.path, step.body, answer)
		}
		expect(t, "after "+step.path+" "+step.body, state(), step.allowed)
	}
}

func TestWhoMayReset(t *testing.T) {
	reset := func(rl *Limiter, from string, headers ...string) int {
		return call(rl.Admin(), from, "POST", "/v1/reset", `{"key":"ann"}`, headers...).Code
	}
	open := mustOpen(t)
	expect(t, "a local caller", reset(open, local), http.StatusOK)
	expect(t, "a remote caller", reset(open, elsewhere), http.StatusForbidden)
	expect(t, "another web site", reset(open, local, "Sec-Fetch-Site", "cross-site"), http.StatusForbidden)

	guarded := mustOpen(t, "RINGLIMIT_ADMIN_TOKEN_FILE="+writeFile(t, filepath.Join(t.TempDir(), "token"), secret))
	expect(t, "without the token", reset(guarded, local), http.StatusUnauthorized)
	expect(t, "with the token", reset(guarded, elsewhere, "Authorization", "Bearer "+secret), http.StatusOK)
}

func TestTheSecretMayComeFromAVariable(t *testing.T) {
	t.Parallel()
	const newSecret = "fedcba9876543210fedcba9876543210"
	secretFile := writeFile(t, filepath.Join(t.TempDir(), "secret"), secret+"\n")
	anyPort := []string{"RINGLIMIT_PEER=127.0.0.1:0", "RINGLIMIT_GOSSIP=127.0.0.1:0", "RINGLIMIT_DEADLINE=30s", "RINGLIMIT_DRAIN_TIMEOUT=1m"}
	first := mustOpen(t, append(anyPort, "RINGLIMIT_NAME=file", "RINGLIMIT_SECRET_FILE="+secretFile, "RINGLIMIT_SECRET=ignored")...)
	expect(t, "with a file", passed(first.Limit("ip", 3, time.Hour)(ok()), "/"), 3)
	for name, secrets := range map[string][]string{
		"variable": {"RINGLIMIT_SECRET=" + secret + "\n"},
		"rotating": {"RINGLIMIT_SECRET=" + newSecret, "RINGLIMIT_OLD_SECRET=" + secret},
	} {
		own := []string{"RINGLIMIT_NAME=" + name, "RINGLIMIT_JOIN=" + first.Node().GossipAddr()}
		rl := mustOpen(t, slices.Concat(anyPort, secrets, own)...)
		for began := time.Now(); rl.Node().Serving() != nil; time.Sleep(10 * time.Millisecond) {
			if time.Since(began) > time.Minute {
				t.Fatalf("%s: %v", name, rl.Node().Serving())
			}
		}
		expect(t, name, passed(rl.Limit("ip", 3, time.Hour)(ok()), "/"), 0)
	}
}

func TestCloseLogsAFailedHandoff(t *testing.T) {
	t.Parallel()
	anyPort := []string{"RINGLIMIT_PEER=127.0.0.1:0", "RINGLIMIT_GOSSIP=127.0.0.1:0", "RINGLIMIT_SECRET=" + secret}
	log, err := os.Create(filepath.Join(t.TempDir(), "log")) // memberlist may still log while the test reads
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	hasty := slices.Concat(anyPort, []string{"RINGLIMIT_NAME=hasty", "RINGLIMIT_DRAIN_TIMEOUT=1ms"})
	rl, err := open(t.Context(), hasty, []Option{Logger(slog.New(slog.NewTextHandler(log, nil)))})
	if err != nil {
		t.Fatal(err)
	}
	other := mustOpen(t, slices.Concat(anyPort, []string{"RINGLIMIT_NAME=other", "RINGLIMIT_JOIN=" + rl.Node().GossipAddr(), "RINGLIMIT_DRAIN_TIMEOUT=1m"})...)
	for other.Node().Serving() != nil { // on a busy machine, Open may return before the node serves
		time.Sleep(10 * time.Millisecond)
	}

	expect(t, "a timeout", errors.Is(rl.Close(), context.DeadlineExceeded), true)
	logged, err := os.ReadFile(log.Name())
	if err != nil {
		t.Fatal(err)
	}
	expect(t, "logged", strings.Contains(string(logged), "the node did not stop cleanly"), true)
}

func TestCloseKeepsItsTimeLimit(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		began := time.Now()
		var handoffEnded time.Duration
		release := make(chan struct{})
		err := stopWithin(15*time.Second, func(ctx context.Context) error {
			<-ctx.Done()
			handoffEnded = time.Since(began)
			release <- struct{}{} // the node is stuck
			return nil
		})
		expect(t, "the time", time.Since(began), 15*time.Second)
		expect(t, "a timeout", errors.Is(err, context.DeadlineExceeded), true)
		<-release
		expect(t, "the time for the handoff", handoffEnded, 12*time.Second)
	})
}
