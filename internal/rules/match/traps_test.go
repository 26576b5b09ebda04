package match_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestWarningsOfTraps(t *testing.T) {
	const quota, route = "algorithm: fixed_window, limit: 1000, window: month", "route_pattern: POST /exports"
	const exports = "name: exports, " + route + ", algorithm: fixed_window, limit: 2, window: day"
	definitions := strings.NewReplacer(
		"MONTHLY", "{name: monthly, "+quota+"}",
		"ALWAYS", "{name: monthly, always: true, "+quota+"}",
		"OWN_QUOTA", "{name: monthly-exports, "+route+", "+quota+"}",
		"BURST", "{name: burst, algorithm: token_bucket, limit: 5, window: 1s}",
		"FAST", "{name: fast, algorithm: token_bucket, limit: 50, window: 1s}",
		"HOURLY", hourly("exports", 2, route),
		"EXPORTS", "{"+exports+"}",
		"PREFERRED", "{"+exports+", priority: 1}",
		"SHADOW", "{"+exports+", shadow: true}",
		"BY_ROUTE", "{"+exports+", by: [client, route]}")
	const outside, hidden = `"exports" takes the route "POST /exports" out of the quota "monthly"`, `switch off the rule "burst"`
	for name, c := range map[string]struct{ want, tiers, clients string }{
		"route rule":           {outside, "free: [MONTHLY, EXPORTS]", ""},
		"in the default tier":  {outside, "default: [MONTHLY, EXPORTS]", ""},
		"default tier's quota": {outside, "default: [MONTHLY], free: [EXPORTS]", ""},
		"beside a tier's rate": {outside, "default: [MONTHLY], pro: [BURST, EXPORTS]", ""},
		"client's route rule":  {outside, "free: [MONTHLY]", "a: {tier: free, rules: [EXPORTS]}"},
		"client's rule":        {hidden, "free: [MONTHLY, BURST]", "a: {tier: free, rules: [MONTHLY]}"},
		"client without tier":  {hidden, "default: [MONTHLY, BURST]", "a: {rules: [MONTHLY]}"},

		"always":              {"", "free: [ALWAYS, EXPORTS]", ""},
		"priority":            {"", "free: [MONTHLY, PREFERRED]", ""},
		"shadow":              {"", "free: [MONTHLY, SHADOW]", ""},
		"route with a quota":  {"", "free: [MONTHLY, EXPORTS, OWN_QUOTA]", ""},
		"another dimension":   {"", "free: [MONTHLY, BY_ROUTE]", ""},
		"no quota":            {"", "free: [BURST, EXPORTS]", ""},
		"exempt route":        {"", "free: [MONTHLY, {name: health, route_pattern: /healthz, unlimited: true}]", ""},
		"tier replaces quota": {"", "default: [MONTHLY], pro: [{name: all, unlimited: true}, EXPORTS]", ""},
		"rate for a route":    {"", "free: [MONTHLY, HOURLY]", ""},
		"client's rate":       {"", "free: [MONTHLY]", "a: {tier: free, rules: [FAST]}"},
		"exempt client":       {"", "free: [MONTHLY, BURST]", "a: {tier: free, rules: [{name: all, unlimited: true}]}"},
		"all rules replaced":  {"", "free: [MONTHLY, BURST]", "a: {tier: free, rules: [MONTHLY, FAST]}"},
		"added rule":          {"", "free: [BURST]", "a: {tier: free, rules: [ALWAYS]}"},
	} {
		got := parsef(t, "{tiers: {%s}, clients: {%s}}", definitions.Replace(c.tiers), definitions.Replace(c.clients)).Warnings()
		if c.want == "" && len(got) > 0 || c.want != "" && (len(got) != 1 || !strings.Contains(got[0], c.want)) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestWarningsAboutClientsStayFew(t *testing.T) {
	var tiers, clients strings.Builder
	for i := range 200 {
		if i < 20 {
			fmt.Fprintf(&tiers, "  tier%d: [{name: burst, algorithm: token_bucket, limit: 5, window: 1s}]\n", i)
		}
		fmt.Fprintf(&clients, "  c%d: {tier: tier%d, rules: [%s]}\n", i, i%20, hourly("own", 1+i))
	}
	got := parsef(t, "tiers:\n%sclients:\n%s", &tiers, &clients).Warnings()
	if len(got) != MaxClientWarnings+1 || !strings.HasPrefix(got[0], "client/c0 and 9 more: ") {
		t.Errorf("got %q", got)
	}
}

func TestWarningsOfCountersThatTiersCannotShare(t *testing.T) {
	for fields, want := range map[string]string{
		"algorithm: fixed_window, window: month":           "",
		"algorithm: fixed_window, window: day":             "but another window",
		"algorithm: fixed_window, window: month, by: [ip]": "but another algorithm or by",
		"algorithm: token_bucket, window: 720h":            "but another algorithm or by",
	} {
		set := parsePlans(t, `
tiers:
  free: [{name: quota, counter: c, limit: 5, algorithm: fixed_window, window: month}]
  other: []
  pro: [{name: quota, counter: c, limit: 9, `+fields+`}]`)
		for _, got := range [][]string{set.Warnings(), set.WarningsAbout(tierName("free")), set.WarningsAbout(tierName("pro"))} {
			if want == "" && len(got) > 0 || want != "" && (len(got) != 1 || !strings.Contains(got[0], want)) {
				t.Errorf("%s: got %q, want %q", fields, got, want)
			}
		}
		if got := set.WarningsAbout(tierName("other")); len(got) > 0 {
			t.Errorf("%s: another tier gets %q", fields, got)
		}
	}
}
