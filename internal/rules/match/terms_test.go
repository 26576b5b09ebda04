package match_test

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/advice/explain"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/limit"
)

const plansFile = `
tiers:
  default:
    - {name: per-ip, by: [ip], algorithm: fixed_window, limit: 7, window: month}
    - {name: hourly, always: true, algorithm: token_bucket, limit: 100, window: 1h}
  free:
    - {name: monthly, always: true, algorithm: fixed_window, limit: 1000, window: month}
  pro:
    - {name: monthly, always: true, algorithm: fixed_window, limit: 5000, window: month, timezone: Europe/Berlin}
    - {name: exports, route_pattern: POST /exports, algorithm: token_bucket, limit: 2, window: 1h}
clients:
  acme: {tier: pro, billing_day: 17, overrides: {monthly: {limit: 9000}, exports: {limit: 3}, hourly: {window: 1m}}}
  192.0.2.0/24: {overrides: {hourly: {limit: 500}}}
  own: {billing_day: 31, rules: [{name: own, algorithm: fixed_window, limit: 5, window: month}]}
`

func withEntity(t *testing.T, set *Set, kind EntityKind, name, body string) *Set {
	t.Helper()
	next, err := set.With(map[EntityName][]byte{{Kind: kind, Name: name}: []byte(body)})
	if err != nil {
		t.Fatal(err)
	}
	return next
}

func TestOverridesChangeOnlyTheirFields(t *testing.T) {
	set := parsePlans(t, plansFile)
	plain := withEntity(t, set, ClientEntity, "acme", `{"tier":"pro"}`)
	req := limit.Request{Key: "acme", Route: "POST /exports", IP: netip.MustParseAddr("198.51.100.1")}
	got, base := winnersFor(t, set, req), winnersFor(t, plain, req)
	change := map[string]func(*limit.Spec){
		"monthly": func(s *limit.Spec) { s.Limit, s.BillingDay = 9000, 17 },
		"exports": func(s *limit.Spec) { s.Limit = 3 },
		"hourly":  func(s *limit.Spec) { s.Window = time.Minute },
		"per-ip":  func(*limit.Spec) {}, // a shared counter keeps the calendar month
	}
	if len(got) != len(change) || len(base) != len(change) {
		t.Fatalf("got %v and %v", got, base)
	}
	for i, w := range got {
		want := base[i].Rule.Spec
		change[w.Rule.Name](&want)
		if w.Rule.Spec != want || w.Rule.FullName() != base[i].Rule.FullName() || !bytes.Equal(w.Counter, base[i].Counter) {
			t.Errorf("%s: got %+v, want %+v", w.Rule.Name, w.Rule.Spec, want)
		}
	}
	for want, req := range map[string]limit.Request{
		"free/monthly=9000 default/hourly=100": {Key: "acme", Tier: "free"},
		"pro/monthly=5000 default/hourly=100":  {Key: "other", Tier: "pro"},
		"default/hourly=500":                   {Key: "ip:192.0.2.9"},
	} {
		if got := limitsFor(t, set, req); got != want {
			t.Errorf("%+v: got %s, want %s", req, got, want)
		}
	}
	if own := winnersFor(t, set, limit.Request{Key: "own"})[0].Rule; own.BillingDay != 31 {
		t.Errorf("the client's own rule is %+v", own.Spec)
	}
	if warnings := set.Warnings(); len(warnings) > 0 {
		t.Error(warnings)
	}
}

func TestMatchAllAndExplainHonorOverrides(t *testing.T) {
	set, req := parsePlans(t, plansFile), limit.Request{Key: "acme"}
	var m Matches
	if err := set.MatchAll(&req, &m); err != nil {
		t.Fatal(err)
	}
	var got []int64
	for _, w := range m.Winners {
		got = append(got, w.Rule.Limit)
	}
	if !slices.Equal(got, []int64{9000, 100, 3}) || m.Winners[0].Rule.BillingDay != 17 {
		t.Errorf("MatchAll found the limits %v", got)
	}
	explanation, _ := explain.Request(set, &req)
	if text := explanation.Rules[1].Outcome; !strings.HasSuffix(text, `overrides {"limit":9000}; months start on day 17`) {
		t.Errorf("Explain says %q", text)
	}
}

func TestOverridesDoNotAllocate(t *testing.T) {
	set, req := parsePlans(t, plansFile), limit.Request{Key: "acme", Route: "POST /exports"}
	var m Matches
	if allocs := testing.AllocsPerRun(100, func() { _ = set.Match(&req, &m) }); allocs > 0 {
		t.Errorf("a match takes %v allocations", allocs)
	}
}

func TestTheBackstopDoesNotCapAnOverride(t *testing.T) {
	set := parsef(t, "{tiers: {default: [%s]}, clients: {acme: {overrides: {hourly: {limit: 99}}}}}", hourly("hourly", 1))
	req := limit.Request{Key: "acme", Claimed: true, IP: netip.MustParseAddr("192.0.2.1")}
	if got := limitsFor(t, set, req); got != "default/hourly=99" {
		t.Errorf("got %s", got)
	}
}

func TestOverridesFollowTheirTier(t *testing.T) {
	set := parsef(t, "{tiers: {pro: [%s]}, clients: {acme: {tier: pro, overrides: {hourly: {limit: 9}}}}}", hourly("hourly", 5))
	tier, req := EntityName{Kind: TierEntity, Name: "pro"}, limit.Request{Key: "acme"}
	body := func(name string, minutes int) map[EntityName][]byte {
		return map[EntityName][]byte{tier: fmt.Appendf(nil, `{"rules":[{"name":%q,"algorithm":"token_bucket","limit":5,"window":"%dm"}]}`, name, minutes)}
	}
	var bases []*algorithm.Rule
	for minutes := 1; minutes < 10; minutes++ {
		set, _ = set.With(body("hourly", minutes))
		bases = append(bases, &set.Compiled(tier).Limits[0])
		if r := winnersFor(t, set, req)[0].Rule; r.Capacity() != 9 || r.Window != time.Duration(minutes)*time.Minute {
			t.Fatalf("got %+v", r.Spec)
		}
	}
	isForgotten := func(base *algorithm.Rule) bool { return set.Versions("acme").Find(base) == nil }
	if kept := len(slices.DeleteFunc(bases, isForgotten)); kept > 2 {
		t.Errorf("%d versions are kept", kept)
	}
	renamed, err := set.With(body("renamed", 1))
	if err != nil || limitsFor(t, renamed, req) != "pro/renamed=5" {
		t.Fatal(err)
	}
	_, logged := set.WithLenient(body("renamed", 1))
	for _, warnings := range [][]string{logged, renamed.Warnings(), renamed.WarningsAbout(tier)} {
		if len(warnings) != 1 || !strings.HasPrefix(warnings[0], "client/acme: overrides.hourly: is ignored") {
			t.Errorf("got %q", warnings)
		}
	}
}

func TestMistakesInTerms(t *testing.T) {
	set := parsePlans(t, plansFile)
	for fields, want := range map[string]string{
		`"billing_day":0`:                           "billing_day: is 0",
		`"billing_day":"17th"`:                      `billing_day: is "17th"; it must be a day of the month in plain digits, like 17`,
		`"overrides":{"limit":5}`:                   "overrides: the rule's name is missing",
		`"overrides":{"name":"monthly","limit":5}`:  "overrides: the rule's name is missing",
		`"overrides":{"limit":{"limit":5}}`:         "overrides.limit: the tier pro has no rule with this name",
		`"overrides":{"monthly":{"billing_day":5}}`: "monthly.billing_day: belongs to an entry under clients",
		`"limit":5`:                                      "limit: belongs to a rule; to change the limit of a tier's rule for this client, write overrides: {",
		`"billing_day":288`:                              "billing_day: is 288",
		`"overrides":{"montly":{"limit":1}}`:             "overrides.montly: the tier pro has no rule with this name; remove the override, or use one of: monthly, exports, hourly",
		`"overrides":{"monthly":{}}`:                     "overrides.monthly: is empty",
		`"overrides":{"monthly":5}`:                      "overrides.monthly: is 5",
		`"overrides":{"monthly":{"limt":1}}`:             "monthly.limt: unknown field",
		`"overrides":{"monthly":{"by":"ip"}}`:            "monthly.by: cannot be overridden",
		`"overrides":{"monthly":{"limit":-1}}`:           "monthly.limit: is -1",
		`"overrides":{"monthly":{"burst":5}}`:            "monthly.burst: applies only",
		`"overrides":{"exports":{"window":"day"}}`:       "exports.window: is \"day\"",
		`"overrides":{"exports":{"timezone":"utc"}}`:     "exports.timezone: needs",
		`"overrides":{"monthly":{"timezone":"Nowhere"}}`: "unknown time zone",
		`"overrides":{"per-ip":{"limit":1}}`:             "clients share its counters",
	} {
		body := `{"tier":"pro",` + fields + `}`
		_, inBody := set.With(map[EntityName][]byte{{Kind: ClientEntity, Name: "new"}: []byte(body)})
		_, inFile := Parse("rules.yaml", []byte(plansFile+"  new: "+body))
		for _, err := range []error{inBody, inFile} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %q", fields, err, want)
			}
		}
	}
}

func TestTermsAreWrittenAndCompared(t *testing.T) {
	set := parsePlans(t, plansFile)
	if changes := diff.Sets(set, parsePlans(t, string(set.LimitsJSON()))); len(changes) > 0 {
		t.Errorf("reading the rules again changes %v", changes)
	}
	next := withEntity(t, set, ClientEntity, "192.0.2.0/24", `{"billing_day":3,"overrides":{"hourly":{"limit":0}}}`)
	const want = "[client/192.0.2.0/24: billing_day: added: 3 client/192.0.2.0/24: overrides.hourly.limit: 500 -> 0]"
	if got := fmt.Sprint(diff.Sets(set, next)); got != want {
		t.Errorf("got %s", got)
	}
}

func TestOtherRegionsFindAnOverriddenRule(t *testing.T) {
	for _, counter := range []string{"", "counter: shared, "} {
		set := parsePlans(t, `
tiers:
  default: [{name: monthly, `+counter+`scope: global, by: [ip, client], algorithm: fixed_window, limit: 1000, window: month}]
clients:
  plain: {billing_day: 5, overrides: {monthly: {limit: 2000}}}
  hidden: {secret: true, billing_day: 6, overrides: {monthly: {limit: 3000}}}
`).HashingNames(customer.NewNamer(HashedNames, [16]byte{1}))
		ip := netip.MustParseAddr("192.0.2.1")
		other := winnersFor(t, set, limit.Request{Key: "other", IP: ip})[0]
		for _, req := range []limit.Request{{Key: "plain", IP: ip}, {Key: "plain", IP: ip, Secret: true}, {Key: "hidden", IP: ip, Secret: true}} {
			w := winnersFor(t, set, req)[0]
			if w.Rule.Limit == 1000 || w.Rule.BillingDay == 0 || set.GlobalRules(set.IDsByHash()).WithID(w.Counter, w.Rule.ID()) != w.Rule {
				t.Errorf("%+v: %+v is not found by its ID", req, w.Rule.Spec)
			}
			if counter == "" && set.GlobalRules(set.IDsByHash()).Of(w.Counter) != w.Rule {
				t.Errorf("%+v: the rule is not found by its counter", req)
			}
			if set.GlobalRules(set.IDsByHash()).WithID(other.Counter, w.Rule.ID()) != nil {
				t.Errorf("%+v: the override applies to another client", req)
			}
		}
	}
}

func TestRegionsCompareOnlyTermsOfGlobalRules(t *testing.T) {
	const monthly = "{name: monthly, algorithm: fixed_window, limit: 100, window: month, scope: global}"
	digest := func(terms string) uint64 {
		set := parsef(t, "{tiers: {pro: [%s, %s]}, clients: {acme: {tier: pro, %s}}}", monthly, hourly("hourly", 5), terms)
		var sum uint64
		for l := range set.GlobalLimits() {
			sum += l.Digest
		}
		if sum != set.GlobalDigest() {
			t.Errorf("the digest is not the sum of the limits: %s", set.LimitsJSON())
		}
		return sum
	}
	if digest("") != digest("overrides: {hourly: {limit: 9}}") {
		t.Error("an override of a regional rule changes the digest")
	}
	seen := map[uint64]bool{}
	for _, terms := range []string{"", "billing_day: 2", "billing_day: 3", "overrides: {monthly: {limit: 200}}", "overrides: {monthly: {limit: 300}}"} {
		seen[digest(terms)] = true
	}
	if len(seen) != 5 {
		t.Errorf("five different sets have %d digests", len(seen))
	}
}

// manyOverrides returns a rule file in which each client has another override.
func manyOverrides(clients int) []byte {
	file := []byte(plansFile)
	for i := range clients {
		file = fmt.Appendf(file, "  c%d: {tier: pro, billing_day: %d, overrides: {monthly: {limit: %d}}}\n", i, 1+i%31, 6000+i)
	}
	return file
}

func BenchmarkOverrides(b *testing.B) {
	file := manyOverrides(MaxClients - 10)
	set := parsePlans(b, string(file))
	b.Run("parse", func(b *testing.B) {
		for b.Loop() {
			parsePlans(b, string(file)).Warnings()
		}
	})
	b.Run("change the tier", func(b *testing.B) {
		body, _ := set.TierJSON("pro")
		change := map[EntityName][]byte{{Kind: TierEntity, Name: "pro"}: bytes.Replace(body, []byte("5000"), []byte("5001"), 1)}
		for b.Loop() {
			set.WithLenient(change)
		}
	})
	b.Run("match", func(b *testing.B) {
		var m Matches
		for b.Loop() {
			_ = set.Match(&limit.Request{Key: "c7"}, &m)
		}
	})
}
