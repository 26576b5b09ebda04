package schema

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
)

var freeTier = EntityName{TierEntity, "free"}

// collector is a Builder that keeps the entities. It refuses the overrides of a rule named "gone".
type collector struct{ entities map[EntityName]*Entity }

func newCollector() *collector { return &collector{map[EntityName]*Entity{}} }

func (c *collector) Add(e Entity) (int, string) {
	c.entities[e.Name] = &e
	return len(e.Body()), ""
}

func (c *collector) Listed(name EntityName) (ListEntry, bool) {
	e, ok := c.entities[name]
	if !ok {
		return ListEntry{}, false
	}
	return e.Listed, true
}

func (c *collector) Finish(file *Outline) {
	file.CheckOverrides(func(o *Override, tier string) (field, problem string) {
		if o.Name == "gone" {
			return "limit", "is not in " + tier
		}
		return "", ""
	})
}

const everyKind = `
tiers:
  free: [{name: a, route_pattern: GET /A, algorithm: token_bucket, limit: 5, window: 1m, costs: {/B: 2}}]
accounts:
  acme: {tier: free, billing_day: 17}
clients:
  alice: {tier: free, account: acme, overrides: {a: {limit: 7, temporary: {limit: 9, until: 2030-01-01}}}}
domains:
  edge: {descriptors: [{key: user, rate_limit: {unit: minute, requests_per_unit: 3}}]}
regions:
  eu: {connect: ["eu.example.com:7705"]}
blocked: [{ip: 192.0.2.1, until: 2031-01-01}, {ip: 192.0.2.1, until: 2030-01-01, reason: spam}]
exempt: [{route: GET /healthz}]
`

func readEveryKind(t *testing.T) map[EntityName]*Entity {
	t.Helper()
	c := newCollector()
	err := ReadFile("rules.yaml", []byte(everyKind), c)
	if err != nil {
		t.Fatal(err)
	}
	return c.entities
}

func TestTheBodiesOfAFileAreCanonical(t *testing.T) {
	kinds := map[EntityKind]bool{}
	for name, e := range readEveryKind(t) {
		kinds[name.Kind] = true
		again, err := CanonicalBody(name, e.Body())
		if err != nil || string(again) != string(e.Body()) {
			t.Errorf("%s: %s became %s, %v", name, e.Body(), again, err)
		}
	}
	want := []EntityKind{AccountEntity, BlockedEntity, ClientEntity, DomainEntity, ExemptEntity, RegionsEntity, TierEntity}
	if got := slices.Sorted(maps.Keys(kinds)); !slices.Equal(got, want) {
		t.Errorf("read the kinds %q, want %q", got, want)
	}
}

func TestEntitiesHaveCheckedData(t *testing.T) {
	entities := readEveryKind(t)
	rule := entities[freeTier].Rules[0]
	if rule.Limit.Window != time.Minute || !rule.Jitter || !slices.Equal(rule.By, []Property{clientProperty}) {
		t.Errorf("the rule is %+v", rule)
	}
	alice := entities[EntityName{ClientEntity, "alice"}]
	if o := alice.Overrides; len(o) != 2 || *o[0].Limit != 9 || *o[1].Limit != 7 {
		t.Errorf("the overrides are %+v, want the temporary one first", o)
	}
	if strings.Contains(string(alice.Template), "acme") || !strings.Contains(string(alice.Body()), "acme") {
		t.Errorf("the template is %s and the body is %s", alice.Template, alice.Body())
	}
	ban := entities[EntityName{BlockedEntity, "ip=192.0.2.1"}].Listed
	if ban.Until.Year() != 2031 || ban.Reason != "spam" {
		t.Errorf("the merged ban is %+v", ban)
	}
}

func TestIgnoringCaseKeepsTheBody(t *testing.T) {
	body := readEveryKind(t)[freeTier].Body()
	e, problems := ReadBody(freeTier, body, true)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	rule := e.Rules[0]
	if !strings.HasSuffix(rule.Pattern.Text, "/a") || rule.Costs[0].Pattern.Text != "/b" || string(e.Body()) != string(body) {
		t.Errorf("the rule is %+v, and the body is %s", rule, e.Body())
	}
}

func TestProblemsHaveTheirPlace(t *testing.T) {
	for file, want := range map[string][]string{
		"tiers:\n  a: [{name: r, unlimited: true, limit: 1}]\n  b: 7":               {"2:41: tiers.a[0].limit: has no effect", "3:6: tiers.b: is"},
		"tiers: {a: []}\nclients: {c: {tier: b}}":                                   {`2:21: clients.c.tier: "b" is unknown`},
		"tiers: {a: []}\nclients: {c: {tier: a, overrides: {gone: {limit: 1}}}}":    {"2:36: clients.c.overrides.gone.limit: is not in a"},
		"tiers: {a: []}\nclients: {192.0.2.1: {tier: a, secret: true}}":             {"clients.(secret).secret: is true, but"},
		"domain: edge\ndescriptors: [{key: k, rate_limit: {requests_per_unit: 1}}]": {"rate_limit.unit: is missing"},
	} {
		err := ReadFile("rules.yaml", []byte(file), newCollector())
		bad, ok := errors.AsType[*Error](err)
		if !ok || len(bad.Problems) != len(want) {
			t.Errorf("%q: got %v, want %q", file, err, want)
			continue
		}
		for i, p := range bad.Problems {
			if !strings.Contains(p.String(), want[i]) {
				t.Errorf("%q: got %s, want %q", file, p, want[i])
			}
		}
	}
}

func TestOnlyStoredRulesMayHaveForeignPatterns(t *testing.T) {
	body := []byte(`{"rules":[{"name":"a","route_pattern":"/users/:id","unlimited":true}]}`)
	if e, problems := ReadBody(freeTier, body, false); len(problems) > 0 || len(e.Warnings) != 1 {
		t.Errorf("ReadBody returned %+v, %v; want one warning", e, problems)
	}
	if _, err := CanonicalBody(freeTier, body); err == nil || !strings.Contains(err.Error(), "write /users/{id}") {
		t.Errorf("CanonicalBody returned the error %v", err)
	}
}

func TestReadRule(t *testing.T) {
	rule, problems := ReadRule([]byte(`{"name":"a","algorithm":"concurrency","limit":3}`), "limit")
	if len(problems) > 0 || rule.Limit.Limit != 3 {
		t.Errorf("got %+v, %v", rule, problems)
	}
	_, problems = ReadRule([]byte(`{"name":"a","algorithm":"fixed_window","limit":3}`), "limit")
	if len(problems) != 1 || problems[0].Field != "limit.window" {
		t.Errorf("got the problems %v, want one for limit.window", problems)
	}
}

func TestReadChangesOfLists(t *testing.T) {
	change, err := ReadBlockChange([]byte(`{"add":["192.0.2.9/24 # spam","192.0.2.0/24","10.0.0.1/32"]}`), time.Unix(0, 0))
	if want := []string{"10.0.0.1", "192.0.2.0/24"}; err != nil || !slices.Equal(change.Add, want) {
		t.Errorf("got %q, %v; want %q", change.Add, err, want)
	}
	entry, err := ReadListRequest(EntityName{BlockedEntity, "client=a%26b"}, []byte(`{"reason":"spam"}`))
	if want := (ListEntry{Client: "a&b", Reason: "spam"}); err != nil || entry != want {
		t.Errorf("got %+v, %v; want %+v", entry, err, want)
	}
}
