package plan

import (
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/duration"
	"github.com/ringlimit/ringlimit/internal/plan/accesslog"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
	public "github.com/ringlimit/ringlimit/rules"
)

// line is a request in a log. Its time is from midnight.
type line struct {
	at, took  time.Duration
	key, path string
	cost      int64
}

const midnight = 1760054400 * time.Second

type fataler interface{ Fatalf(string, ...any) }

func must[T any](v T, err error) func(fataler) T {
	return func(t fataler) T {
		if err != nil {
			t.Fatalf("%v", err)
		}
		return v
	}
}

// load reads the lines from two files.
func load(t *testing.T, lines []line) *Traffic {
	var logs [2]strings.Builder
	for i, l := range lines {
		fmt.Fprintf(&logs[i%2], "%d %d 192.0.2.%d %s %s %d\n", (midnight + l.at).Microseconds(), l.took.Microseconds(), i%2, l.key, l.path, max(l.cost, 1))
	}
	var files []accesslog.File
	for i := range logs {
		files = append(files, accesslog.File{Name: "log", Open: func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(logs[i].String())), nil }})
	}
	o := accesslog.Options{Pattern: "$start_time $duration_us $remote_addr $key $path $cost", Client: "key", Cost: "cost"}
	traffic := must(Load(t.Context(), files, o, func(string, int64, int64) {}))(t)
	t.Cleanup(traffic.Close)
	return traffic
}

func parse(t fataler, text string) *rules.Set { return must(rules.Parse("rules", []byte(text)))(t) }

// crowd is clients that send bursts of so many requests, so far apart, with pauses of up to that long.
func crowd(r *rand.Rand, clients, burst int, apart, pause time.Duration) (lines []line) {
	for c := range clients {
		for at := time.Duration(r.Int64N(int64(pause))); at < 4*time.Minute; at += time.Duration(r.Int64N(int64(pause))) {
			for range 1 + r.IntN(burst) {
				at += apart
				lines = append(lines, line{at: at + time.Duration(c)*time.Microsecond, key: fmt.Sprint("c", c), path: fmt.Sprint("/users/", r.IntN(1000))})
			}
		}
	}
	return lines
}

func TestLawAProposalIsTheSmallestThatSparesTheOthers(t *testing.T) {
	longtest.Skip(t)
	seen := map[limit.Algorithm]bool{}
	for seed, shape := range []struct {
		burst        int
		apart, pause time.Duration
	}{{1, time.Second / 5, time.Second / 10}, {8, time.Millisecond, 4 * time.Second}, {30, time.Millisecond, 10 * time.Minute}, {900, time.Microsecond, 45 * time.Minute}} {
		traffic := load(t, crowd(rand.New(rand.NewPCG(uint64(seed), 0)), 60, shape.burst, shape.apart, shape.pause))
		text := must(traffic.Propose(t.Context(), Wish{Spare: 0.95, Routes: 8}))(t)
		set := parse(t, text)
		if err := set.Check(); err != nil || !strings.Contains(text, `route_pattern: "/users/{id}"`) {
			t.Fatalf("%v: %s", err, text)
		}
		result := must(traffic.Replay(t.Context(), Question{Rules: set}))(t)
		spec, busiest := result.Rules[0].rule.Spec, result.Clients/20
		seen[spec.Algorithm] = true
		comment := fmt.Sprintf("up to %d in %s, with a burst of %d:", spec.Limit, duration.Text(spec.Window), spec.Burst)
		who := fmt.Sprintf("all but the busiest %d of %d clients needed ", result.RefusedClients, result.Clients)
		comment = strings.Replace(who, "but the busiest 0 of ", "", 1) + comment
		comment = strings.Replace(comment, ", with a burst of 0", "", 1)
		if !strings.Contains(text, comment) {
			t.Errorf("no comment says %q:\n%s", comment, text)
		}
		smaller := public.Rule{Name: "smaller", Algorithm: spec.Algorithm, Limit: spec.Limit, Window: spec.Window, Burst: spec.Burst - 1, NoDelay: spec.Police}
		if spec.Burst == 0 {
			smaller.Limit, smaller.Burst = spec.Limit-1, 0
		}
		tighter := must(traffic.Replay(t.Context(), Question{Rules: rulestest.MustNew(public.Tier("default", smaller))}))(t)
		if result.RefusedClients > busiest || tighter.RefusedClients <= busiest {
			t.Errorf("%d of %d clients are refused, and %d by one unit less:\n%s", result.RefusedClients, result.Clients, tighter.RefusedClients, text)
		}
	}
	if !maps.Equal(seen, map[limit.Algorithm]bool{limit.LeakyBucket: true, limit.TokenBucket: true, limit.SlidingWindow: true}) {
		t.Errorf("four shapes of traffic got the algorithms %v", seen)
	}
}

// The model is one counter for each client, asked in the order of time.
func TestLawAReplayIsWhatTheAlgorithmDoes(t *testing.T) {
	longtest.Checks(t, 15)
	rapid.Check(t, func(rt *rapid.T) {
		alg := rapid.SampledFrom([]limit.Algorithm{
			limit.TokenBucket, limit.LeakyBucket, limit.FixedWindow, limit.SlidingWindowLog, limit.SlidingWindowCounter, limit.SlidingWindow,
		}).Draw(rt, "algorithm")
		set := rulestest.MustNew(public.Tier("default", public.Rule{Name: "r", Algorithm: alg, Limit: 6, Window: 10 * time.Second}))
		var lines []line
		for _, ms := range rapid.SliceOfNDistinct(rapid.IntRange(0, 40_000), 1, 60, rapid.ID).Draw(rt, "times") {
			lines = append(lines, line{at: time.Duration(ms) * time.Millisecond, key: fmt.Sprint("c", ms%3), path: "/", cost: 1 + int64(ms%2)})
		}
		result := must(load(t, lines).Replay(t.Context(), Question{Rules: set, Study: true, Clients: []string{"c1"}}))(rt)
		slices.SortFunc(lines, func(a, b line) int { return int(a.at - b.at) })
		for _, trial := range result.Rules[0].Study.Trials {
			states, refused, all := map[string]algorithm.State{}, map[string]int64{}, int64(0)
			for _, l := range lines {
				var v limit.Verdict
				if states[l.key], v = trial.rule.Take(states[l.key], int64(midnight+l.at), l.cost); !v.Allowed {
					refused[l.key], all = refused[l.key]+1, all+1
				}
			}
			if trial.Refused != all || trial.RefusedClients != int64(len(refused)) {
				rt.Fatalf("%s: %+v; want %v", trial.Text, trial.Refusals, refused)
			}
			if trial.Own && (result.Refused != all || result.RefusedClients != trial.RefusedClients || result.Named[0].Refused != refused["c1"] || !slices.Equal(result.Series, trial.Series)) {
				rt.Fatalf("%+v; want %v", result.Refusals, refused)
			}
		}
	})
}

func TestRulesAgainstThoseInForce(t *testing.T) {
	var lines []line
	for i := range 30 {
		lines = append(lines, line{at: time.Duration(i) * time.Second, key: []string{"a", "b", "-"}[i%3], path: "/"})
	}
	const tier = "tiers: {default: [{name: all, algorithm: fixed_window, limit: %d, window: 1h}, {name: try, algorithm: fixed_window, limit: 1, window: 1h, shadow: true}]}\n"
	q := Question{
		Rules:   parse(t, fmt.Sprintf(tier, 6)+"clients: {b: {rules: [{name: free, unlimited: true}]}}"),
		Against: parse(t, fmt.Sprintf(tier, 8)), Clients: []string{KeyOf("IP:192.0.2.1")},
	}
	r := must(load(t, lines).Replay(t.Context(), q))(t)
	if a := r.Against; r.Refused != 4 || a.Refused != 4 || a.NewlyRefused != 2 || a.NewlyAdmitted != 2 || a.Worse[0].Key != "a" || a.Better[0].Key != "b" || len(a.Changes) != 2 {
		t.Errorf("%+v, %+v", r.Refusals, a)
	}
	if r.Named[0].Requests != 5 || r.Clients != 4 || r.Rules[1].Refused != 17 || r.Top[0].Rule != "default/all" {
		t.Errorf("%+v, %+v, %+v", r.Named[0], r.Rules[1], r.Top[0])
	}
}

func TestRequestsHoldForAsLongAsTheyTook(t *testing.T) {
	var lines []line
	for i := range 10 {
		lines = append(lines, line{at: time.Duration(i) * time.Second, took: 2500 * time.Millisecond, key: "a", path: "/", cost: 10})
	}
	traffic := load(t, lines)
	for rule, want := range map[string]int64{
		"algorithm: concurrency, limit: 2":                                3,
		"algorithm: fixed_window, limit: 1100, window: 1h, estimate: 500": 3,
		"algorithm: fixed_window, limit: 50, window: 1h, estimate: 1":     3,
		"algorithm: fixed_window, limit: 5, window: 1h, count: requests":  5,
	} {
		if r := must(traffic.Replay(t.Context(), Question{Rules: parse(t, "tiers: {default: [{name: r, "+rule+"}]}")}))(t); r.Refused != want {
			t.Errorf("%s: %d are refused, want %d", rule, r.Refused, want)
		}
	}
}

func TestRoutes(t *testing.T) {
	var routes []route
	for i := range 100 {
		for _, path := range []string{
			fmt.Sprint("/v1/users/", i, "/keys/3f2a9c1e-", i, "-aaaa"), fmt.Sprint("/blog/", string(rune('a'+i%26))), "/blog/feed", "/", "/dir/", "/a:b*/{x}", "*", "//x",
		} {
			routes = append(routes, routeOf([]string{"GET", "HEAD"}[i%2], path))
		}
	}
	got := frequentRoutes(append(routes, routeOf("GET", "/rare")), 8)
	if want := "[GET /a%3Ab%2A/%7Bx%7D GET /blog/feed GET /blog/{id} GET /dir/{$} GET /v1/users/{id}/keys/{id2} GET /{$}]"; fmt.Sprint(got) != want {
		t.Errorf("%v; want %s", got, want)
	}
}

func TestAProposalIsValidNamesNoClientAndKeepsItsWord(t *testing.T) {
	var lines []line
	for i, path := range slices.Repeat([]string{"/users/42/posts", "/users/me/7", "/k/Alice", "/m/al@example.com", "/a/203.0.113.7", "/Case", "/case"}, 5) {
		lines = append(lines, line{at: time.Duration(i), key: "Alice", path: path})
	}
	traffic := load(t, lines)
	text := must(traffic.Propose(t.Context(), Wish{Spare: 1, Routes: 8, IgnorePathCase: true}))(t)
	result := must(traffic.Replay(t.Context(), Question{Rules: parse(t, text).IgnoringPathCase()}))(t)
	if result.Refused != 0 || strings.Contains(text, "lice") || strings.Contains(text, "example") || strings.Contains(text, "113") {
		t.Errorf("%d are refused by\n%s", result.Refused, text)
	}
}

func TestAProposedTierIsNotLimitedByTheRoutesOfTheDefaultTier(t *testing.T) {
	spec := limit.Spec{Algorithm: limit.TokenBucket, Limit: 1, Window: time.Second}
	p := proposal{classes: []*class{
		{tier: rules.DefaultTier, name: "search", pattern: "/search", spec: spec},
		{tier: "pro", name: "all", spec: spec},
	}}
	var text strings.Builder
	p.write(&text)
	var m match.Matches
	err := parse(t, text.String()).Match(&limit.Request{Key: "a", Tier: "pro", Route: "GET /search"}, &m)
	if err != nil || len(m.Winners) != 1 || m.Winners[0].Rule.Tier != "pro" {
		t.Errorf("got %+v, %v from\n%s", m.Winners, err, &text)
	}
}

func TestStaticAssetsGetNoRouteRulesByDefault(t *testing.T) {
	var lines []line
	for i, path := range append(slices.Repeat([]string{"/app.js", "/img/Logo@2x.PNG", "/static/font"}, 100), "/login") {
		lines = append(lines, line{at: time.Duration(i) * time.Millisecond, key: "a", path: path})
	}
	traffic := load(t, lines)
	text := must(traffic.Propose(t.Context(), Wish{Spare: 1, Routes: 8}))(t)
	result := must(traffic.Replay(t.Context(), Question{Rules: parse(t, text)}))(t)
	if strings.Count(text, "route_pattern") != 1 || !strings.Contains(text, "/login") || result.Refused != 0 {
		t.Errorf("%d are refused by\n%s", result.Refused, text)
	}
	if text := must(traffic.Propose(t.Context(), Wish{Spare: 1, Routes: 8, StaticRoutes: true}))(t); !strings.Contains(text, "/app.js") {
		t.Errorf("no rule for /app.js:\n%s", text)
	}
}

func TestReplayCountsRouteCosts(t *testing.T) {
	var lines []line
	for i := range 5 {
		lines = append(lines, line{at: time.Duration(i) * time.Second, key: "a", path: "/export"})
	}
	set := parse(t, "tiers: {default: [{name: all, algorithm: fixed_window, limit: 30, window: 1h, costs: {/export: 10}}]}")
	r := must(load(t, lines).Replay(t.Context(), Question{Rules: set, Study: true}))(t)
	trials := r.Rules[0].Study.Trials
	own := trials[slices.IndexFunc(trials, func(trial *Trial) bool { return trial.Own })]
	if r.Refused != 2 || own.Refused != 2 {
		t.Errorf("the replay denies %d requests, and the study %d; want 2", r.Refused, own.Refused)
	}
}
