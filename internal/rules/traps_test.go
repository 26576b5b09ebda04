package rules

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

func TestWarningsOfTraps(t *testing.T) {
	monthly := Rule{Name: "monthly", Algorithm: limit.FixedWindow, Limit: 1000, Calendar: limit.CalendarMonth}
	burst, exports := PerSecond("burst", 5), PerHour("exports", 2).For("POST /exports")
	always, preferred, shadow, ownQuota := monthly, exports, exports, monthly.For("POST /exports")
	always.Always = true
	preferred.Priority = 1
	shadow.Shadow = true
	ownQuota.Name = "monthly-exports"
	const outside, hidden = `"exports" takes the route "POST /exports" out of the quota "monthly"`, `switch off the rule "burst"`
	for name, c := range map[string]struct {
		want    string
		entries []Entry
	}{
		"route rule":           {outside, []Entry{Tier("free", monthly, exports)}},
		"in the default tier":  {outside, []Entry{Tier(DefaultTier, monthly, exports)}},
		"default tier's quota": {outside, []Entry{Tier(DefaultTier, monthly), Tier("free", exports)}},
		"client's route rule":  {outside, []Entry{Tier("free", monthly), Client("a", "free", exports)}},
		"client's rule":        {hidden, []Entry{Tier("free", monthly, burst), Client("a", "free", monthly)}},
		"client without tier":  {hidden, []Entry{Tier(DefaultTier, monthly, burst), Client("a", "", monthly)}},

		"always":              {"", []Entry{Tier("free", always, exports)}},
		"priority":            {"", []Entry{Tier("free", monthly, preferred)}},
		"shadow":              {"", []Entry{Tier("free", monthly, shadow)}},
		"route with a quota":  {"", []Entry{Tier("free", monthly, exports, ownQuota)}},
		"another dimension":   {"", []Entry{Tier("free", monthly, exports.CountBy("client", "route"))}},
		"no quota":            {"", []Entry{Tier("free", burst, exports)}},
		"exempt route":        {"", []Entry{Tier("free", monthly, Rule{Name: "health", RoutePattern: "/healthz", Unlimited: true})}},
		"tier replaces quota": {"", []Entry{Tier(DefaultTier, monthly), Tier("pro", burst, exports)}},
		"exempt client":       {"", []Entry{Tier("free", monthly, burst), Client("a", "free", Rule{Name: "all", Unlimited: true})}},
		"all rules replaced":  {"", []Entry{Tier("free", monthly, burst), Client("a", "free", monthly, PerSecond("fast", 50))}},
		"added rule":          {"", []Entry{Tier("free", burst), Client("a", "free", always)}},
	} {
		got := MustNew(c.entries...).Warnings()
		if c.want == "" && len(got) > 0 || c.want != "" && (len(got) != 1 || !strings.Contains(got[0], c.want)) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestWarningsAboutClientsStayFew(t *testing.T) {
	var entries []Entry
	for i := range 200 {
		tier := fmt.Sprint("tier", i%20)
		if i < 20 {
			entries = append(entries, Tier(tier, PerSecond("burst", 5)))
		}
		entries = append(entries, Client(fmt.Sprint("c", i), tier, Per("own", int64(1+i), time.Hour)))
	}
	got := MustNew(entries...).Warnings()
	if len(got) != maxClientWarnings+1 || !strings.HasPrefix(got[0], "client/c0 and 9 more: ") {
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
