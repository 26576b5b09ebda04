package respond_test

import (
	"encoding/json"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/dunglas/httpsfv"
	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/limit"
)

// refusals returns the refused limits of one request, for rules with these tiers and names.
func refusals(t testing.TB, rules ...[2]string) limit.Verdict {
	var limits []limit.Verdict
	for _, r := range rules {
		v := limit.Verdict{Rule: perMinute(t, r[1], 1).Public(), Limit: 1, RetryAfter: 1}
		v.Rule.Tier = r[0]
		limits = append(limits, v)
	}
	return limit.Combine(limits)
}

// told returns the policies in a response, after checking that all places list the same.
func told(t interface {
	Helper()
	Fatalf(string, ...any)
}, v limit.Verdict) (names []string) {
	t.Helper()
	w := httptest.NewRecorder()
	respond.Deny(w.Header(), &v, noon, 0).Write(w)
	var body struct {
		Policies []string `json:"violated-policies"`
	}
	if err := json.Unmarshal(w.Body.Bytes(), &body); err != nil {
		t.Fatalf("%s: %v", w.Body, err)
	}
	for _, field := range []string{"Ratelimit-Policy", "Ratelimit"} {
		list, err := httpsfv.UnmarshalList(w.Header()[field])
		if err != nil {
			t.Fatalf("%s: %v", w.Header()[field], err)
		}
		names = nil
		for _, member := range list {
			names = append(names, member.(httpsfv.Item).Value.(string))
		}
		if !slices.Equal(names, body.Policies) {
			t.Fatalf("%s has %q, the body %q", field, names, body.Policies)
		}
	}
	return names
}

// Rules of several tiers may have the same name, but a header must not have one twice.
func TestPoliciesThatShareANameAreToldApart(t *testing.T) {
	for want, rules := range map[string][][2]string{
		"hourly daily":                             {{"free", "hourly"}, {"default", "daily"}},
		"free/hourly default/hourly daily":         {{"free", "hourly"}, {"default", "hourly"}, {"free", "daily"}},
		"/hourly free/Hourly":                      {{"", "hourly"}, {"free", "Hourly"}},
		"free/a free/A~2 b":                        {{"free", "a"}, {"free", "A"}, {"free", "b"}},
		"a%2Fb/c a/c c~2/d":                        {{"a/b", "c"}, {"a", "c"}, {"", "c~2/d"}},
		"free/hourly~2 default/hourly free/hourly": {{"free", "hourly"}, {"default", "hourly"}, {"default", "free/hourly"}},
	} {
		if got := strings.Join(told(t, refusals(t, rules...)), " "); got != want {
			t.Errorf("%q: told as %s, want %s", rules, got, want)
		}
	}
}

// Whatever the tiers and rules are called, no name occurs twice, in any letter case; and a rule
// whose name is unique keeps it.
func TestNoPolicyIsNamedTwice(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		name := rapid.StringMatching(`[abA~2/%]{1,4}`)
		rules := rapid.SliceOfNDistinct(rapid.Custom(func(t *rapid.T) [2]string {
			return [2]string{name.Draw(t, "tier"), name.Draw(t, "name")}
		}), 1, 8, rapid.ID[[2]string]).Draw(rt, "rules")
		seen, plain := map[string]int{}, map[string]int{}
		for _, r := range rules {
			plain[strings.ToLower(r[1])]++
		}
		for i, name := range told(rt, refusals(t, rules...)) {
			if seen[strings.ToLower(name)]++; seen[strings.ToLower(name)] > 1 {
				rt.Errorf("%q comes twice", name)
			}
			if own := rules[i][1]; plain[strings.ToLower(own)] == 1 && name != own {
				rt.Errorf("%q is told as %q", own, name)
			}
		}
	})
}
