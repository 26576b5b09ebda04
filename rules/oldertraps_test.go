package rules

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/limit"
)

const olderTrap = "on a node of version 0.2.0"

// Unless a warning says otherwise, the older form of all tiers and clients enforces every limit that
// would apply without the rules that use always or everyone.
func TestLawOlderFormHidesNoLimitWithoutAWarning(t *testing.T) {
	names := []EntityName{tierName(DefaultTier), tierName("free"), tierName("pro"), clientName("alice")}
	compared := 0
	rapid.Check(t, func(t *rapid.T) {
		for range 20 {
			all, plain := map[EntityName][]byte{}, map[EntityName][]byte{}
			for _, name := range names {
				all[name], plain[name] = drawBodies(t, name)
			}
			set := changed(t, new(Set), all)
			if strings.Contains(fmt.Sprint(set.Warnings()), olderTrap) {
				continue
			}
			packed := map[EntityName][]byte{}
			for name, body := range set.Entities() {
				packed[name] = PackEntity(name, body)
			}
			expectLimitsOf(t, changed(t, new(Set), plain), changed(t, new(Set), packed))
			compared++
		}
	})
	if compared < 100 {
		t.Errorf("only %d sets had no warning", compared)
	}
}

// drawBodies returns a tier or client with and without its rules that use always or everyone.
func drawBodies(t *rapid.T, name EntityName) (all, plain []byte) {
	const counts = `,"algorithm":"fixed_window","limit":5,"window":"1h"`
	pick := func(texts ...string) string { return rapid.SampledFrom(texts).Draw(t, "field") }
	var allRules, plainRules []string
	for i := range rapid.IntRange(0, 3).Draw(t, "rules") {
		rule := fmt.Sprintf(`{"name":"%s-%d"`, name.Name, i) + pick("", `,"route_pattern":"*"`, `,"route_pattern":"/a/"`, `,"route_pattern":"/a/b"`)
		by := pick("", `,"by":["route"]`, `,"by":["client","route"]`, `,"by":["ip"]`)
		switch pick("plain", "always", "everyone") {
		case "plain":
			rule += by + pick("", `,"priority":3`, `,"priority":-1000000`) + pick(counts, counts+`,"shadow":true`, `,"unlimited":true`) + "}"
			plainRules = append(plainRules, rule)
		case "always":
			rule += by + `,"always":true` + counts + pick("", `,"shadow":true`) + "}"
		case "everyone":
			fields := pick(counts, counts+`,"always":true`, `,"unlimited":true`)
			if name.Kind == ClientEntity {
				fields = `,"unlimited":true`
			}
			rule += `,"by":["everyone"]` + fields + "}"
		}
		allRules = append(allRules, rule)
	}
	head := `{"rules":[`
	if name.Kind == ClientEntity {
		head = `{"tier":"free","rules":[`
	}
	return []byte(head + strings.Join(allRules, ",") + "]}"), []byte(head + strings.Join(plainRules, ",") + "]}")
}

// expectLimitsOf checks that older enforces every rule that want enforces.
func expectLimitsOf(t *rapid.T, want, older *Set) {
	for _, req := range []limit.Request{{Key: "alice"}, {Key: "alice", Tier: "pro"}, {Key: "bob", Tier: "free"}, {Key: "bob"}} {
		for _, req.Route = range []string{"", "GET /x", "GET /a/x", "GET /a/b"} {
			for _, req.IP = range []netip.Addr{{}, netip.MustParseAddr("192.0.2.1")} {
				enforced := matchAll(t, older, req)
				for _, w := range matchAll(t, want, req) {
					if !w.Rule.Shadow && !slices.ContainsFunc(enforced, func(e Winner) bool { return e.Rule.Name == w.Rule.Name }) {
						t.Fatalf("%s\ndoes not enforce %q on %+v", older.LimitsJSON(), w.Rule.Name, req)
					}
				}
			}
		}
	}
}

func TestWarningOfTheOlderForm(t *testing.T) {
	always := PerHour("quota", 100)
	always.Always = true
	total, perRoute := PerSecond("total", 50).CountBy("everyone"), PerSecond("each", 5).CountBy("route")
	perClientAndRoute := perRoute.CountBy("client", "route")
	unlimited := Rule{Name: "total", Unlimited: true}.CountBy("everyone")
	free, def, alice := tierName("free"), tierName(DefaultTier), clientName("alice")
	for name, c := range map[string]struct {
		about   []EntityName // writing any of them gives the warning
		entries []Entry
	}{
		"everyone":      {[]EntityName{free, def}, []Entry{Tier(DefaultTier, perRoute), Tier("free", total)}},
		"always":        {[]EntityName{free, def}, []Entry{Tier(DefaultTier, perClientAndRoute), Tier("free", always)}},
		"client's rule": {[]EntityName{alice, free}, []Entry{Tier("free", perClientAndRoute), Client("alice", "free", always)}},

		"other dimensions":    {nil, []Entry{Tier(DefaultTier, PerSecond("burst", 5)), Tier("free", always, total)}},
		"in the default tier": {nil, []Entry{Tier(DefaultTier, total, always), Tier("free", perRoute), Tier("pro", perClientAndRoute)}},
		"unlimited":           {nil, []Entry{Tier(DefaultTier, perRoute), Client("alice", "", unlimited)}},
	} {
		set := MustNew(c.entries...)
		if got := fmt.Sprint(set.Warnings()); strings.Contains(got, olderTrap) != (c.about != nil) {
			t.Errorf("%s: the warnings are %s", name, got)
		}
		for _, about := range c.about {
			if got := fmt.Sprint(set.WarningsAbout(about)); !strings.Contains(got, `can replace the rule "each"`) {
				t.Errorf("%s: the warnings about %s are %s", name, about, got)
			}
		}
	}
}
