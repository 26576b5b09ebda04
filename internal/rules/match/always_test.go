package match_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/advice/explain"
	"github.com/ringlimit/ringlimit/limit"
)

func parsePlans(t testing.TB, file string) *Set {
	t.Helper()
	set, err := Parse("rules.yaml", []byte(file))
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func winnersFor(t testing.TB, set *Set, req limit.Request) []Winner {
	t.Helper()
	var m Matches
	if err := set.Match(&req, &m); err != nil {
		t.Fatal(err)
	}
	return m.Winners
}

// limitsFor returns a text such as "free/monthly=10 default/total=5".
func limitsFor(t testing.TB, set *Set, req limit.Request) string {
	t.Helper()
	var limits []string
	for _, w := range winnersFor(t, set, req) {
		limits = append(limits, fmt.Sprintf("%s=%d", w.Rule.FullName(), w.Rule.Limit))
	}
	return strings.Join(limits, " ")
}

func TestAlways(t *testing.T) {
	set := parsePlans(t, `
tiers:
  default:
    - {name: monthly, always: true, algorithm: fixed_window, limit: 10, window: month}
    - {name: burst, algorithm: token_bucket, limit: 1, window: 1s}
  free:
    - {name: search, route_pattern: GET /search, algorithm: token_bucket, limit: 2, window: 1s}
    - {name: writes, route_pattern: POST /, always: true, algorithm: token_bucket, limit: 3, window: 1s}
  pro:
    - {name: monthly, always: true, algorithm: fixed_window, limit: 50, window: month}
clients:
  own: {rules: [{name: own, algorithm: token_bucket, limit: 4, window: 1s}]}
  extra: {rules: [{name: own, always: true, algorithm: token_bucket, limit: 4, window: 1s}]}
`)
	for _, c := range []struct{ key, tier, route, want string }{
		{"a", "", "", "default/monthly=10 default/burst=1"},
		{"a", "free", "GET /search", "free/search=2 default/monthly=10"},
		{"a", "free", "POST /x", "free/writes=3 default/monthly=10 default/burst=1"},
		{"a", "pro", "", "pro/monthly=50 default/burst=1"},
		{"own", "", "", "/own=4 default/monthly=10"},
		{"extra", "", "", "/own=4 default/monthly=10 default/burst=1"},
	} {
		req := limit.Request{Key: c.key, Tier: c.tier, Route: c.route}
		if got := limitsFor(t, set, req); got != c.want {
			t.Errorf("%v: got %s", c, got)
		}
		explanation, _ := explain.Request(set, &req)
		for _, r := range explanation.Rules {
			name := strings.TrimPrefix(r.Of, "tier/") + "/" + r.Name
			if strings.HasPrefix(r.Of, "tier/") && r.Applies != strings.Contains(c.want, name) {
				t.Errorf("%v: Explain says of %s: %s", c, name, r.Outcome)
			}
		}
	}
}

func TestAlwaysKeepsTheCounter(t *testing.T) {
	before := winnersFor(t, parsef(t, "tiers: {default: [%s]}", hourly("hourly", 5)), limit.Request{Key: "a"})
	set := parsef(t, "tiers: {default: [%s]}", hourly("hourly", 5, "always: true"))
	after := winnersFor(t, set, limit.Request{Key: "a"})
	if !bytes.Equal(before[0].Counter, after[0].Counter) || !bytes.Contains(set.LimitsJSON(), []byte(`"always":true`)) {
		t.Errorf("counters %q and %q, rules %s", before[0].Counter, after[0].Counter, set.LimitsJSON())
	}
}

func TestEveryoneSharesOneCounter(t *testing.T) {
	set := parsef(t, "tiers: {default: [%s], pro: [%s]}", hourly("total", 5, "by: [everyone]"), hourly("hourly", 9))
	a := winnersFor(t, set, limit.Request{Key: "a"})
	b := winnersFor(t, set, limit.Request{Key: "b", Tier: "pro", Route: "GET /x"})
	if len(a) != 1 || len(b) != 2 || !bytes.Equal(a[0].Counter, b[1].Counter) {
		t.Fatalf("got %v and %v", a, b)
	}
	if name, err := describeCounter(a[0].Counter); err != nil || name.Values[0] != "everyone" {
		t.Errorf("got %v, %v", name, err)
	}
}

func TestMistakesWithAlwaysAndEveryone(t *testing.T) {
	for want, file := range map[string]string{
		"by: combines everyone":   tierOf("by: [everyone, ip]"),
		"move the rule to a tier": "{tiers: {default: []}, clients: {a: {rules: [" + hourly("r", 5, "by: [everyone]") + "]}}}",
		"always: has no effect":   "tiers: {free: [{name: r, always: true, unlimited: true}]}",
		"priority: has no effect": "tiers: {free: [{name: r, always: true, priority: 1, algorithm: concurrency, limit: 1}]}",
	} {
		if _, err := Parse("rules.yaml", []byte(file)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestRuleWithoutANameKeepsCounterAlwaysAndBlockFor(t *testing.T) {
	const limits = `"route_pattern":"/login","algorithm":"fixed_window","window":"1h","limit":`
	const kept = `{"name":"logins","counter":"c","always":true,"block_for":"2h",` + limits
	current, _ := ParseTierBody("free", []byte(kept+`5}`), nil)
	want, _ := ParseTierBody("free", []byte(kept+`9}`), nil)
	got, err := ParseTierBody("free", []byte(`{`+limits+`9}`), current)
	if err != nil || !bytes.Equal(got, want) {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}
