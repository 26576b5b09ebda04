package match_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/advice/explain"
	"github.com/ringlimit/ringlimit/internal/collections/cowmap"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// numbered returns n copies of format with their numbers, separated by commas.
func numbered(n int, format string) string {
	var all []string
	for i := range n {
		all = append(all, fmt.Sprintf(format, i))
	}
	return strings.Join(all, ",")
}

// checkRefused expects exactly one problem.
func checkRefused(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("error %.400v\nwant %s", err, want)
	}
}

func tierBody(rules string) map[EntityName][]byte {
	return map[EntityName][]byte{tierName("free"): []byte(`{"rules":[` + rules + `]}`)}
}

// All dimensions up to the most that are allowed are charged. One more is refused.
func TestManyDimensions(t *testing.T) {
	const byAttribute = `{"name":"r%[1]d","by":["attribute a%[1]d"],` + countTen + `}`
	s := changed(t, new(Set), tierBody(numbered(schema.MaxEntityDimensions, byAttribute)))
	attributes := map[string]string{}
	for i := range schema.MaxEntityDimensions {
		attributes[fmt.Sprintf("a%d", i)] = "x"
	}
	found := matchAll(t, s, limit.Request{Tier: "free", Attributes: attributes})
	for i, w := range found {
		if want := fmt.Sprintf("r%d", i); w.Rule.Name != want {
			t.Errorf("limit %d is %s, want %s", i, w.Rule.Name, want)
		}
	}
	if len(found) != schema.MaxEntityDimensions {
		t.Errorf("%d limits", len(found))
	}
	_, err := s.With(tierBody(numbered(schema.MaxEntityDimensions+1, byAttribute)))
	checkRefused(t, err, "rules[32].by: is one dimension too many; the rules of a tier or client can use at most 32 different dimensions")
	_, err = s.With(map[EntityName][]byte{clientName("c"): []byte(`{"rules":[` + numbered(schema.MaxEntityDimensions+1, byAttribute) + `]}`)})
	checkRefused(t, err, "client/c:1:")
}

// A request may have as many limits as its client, its tier and the default tier may have
// together. Rules that cannot apply together do not count.
func TestManyTogether(t *testing.T) {
	body := func(of, n int, more string) []byte {
		var b strings.Builder
		for i := range n {
			fmt.Fprintf(&b, `,{"name":"r%d","shadow":%v,"by":["attribute a%d_%d"],`+countTen+`}`, i, i%schema.MaxTies >= schema.MaxTies/2, of, i/schema.MaxTies)
		}
		return []byte(`{"rules":[` + b.String()[1:] + more + `]}`)
	}
	names := []EntityName{clientName("c"), tierName("free"), tierName(DefaultTier)}
	all, attributes := map[EntityName][]byte{}, map[string]string{}
	for of, name := range names {
		all[name] = body(of, schema.MaxEntityLimits, "")
		for i := range schema.MaxEntityLimits / schema.MaxTies {
			attributes[fmt.Sprintf("a%d_%d", of, i)] = "x"
		}
	}
	s := changed(t, new(Set), all)
	if found := matchAll(t, s, limit.Request{Key: "c", Tier: "free", Attributes: attributes}); len(found) != limit.MaxLimits {
		t.Errorf("%d limits", len(found))
	}
	for of, name := range names {
		_, err := s.With(map[EntityName][]byte{name: body(of, schema.MaxEntityLimits+1, "")})
		checkRefused(t, err, "rules[64]: is one rule too many; at most 64 rules of a tier or client can apply to one request")
		checkRefused(t, err, name.String())
		other := fmt.Sprintf(`,{"name":"other","by":["attribute a%d_0"],"priority":1,`+countTen+`}`, of)
		changed(t, s, map[EntityName][]byte{name: body(of, schema.MaxEntityLimits, other)})
	}
}

// As many tied rules as are allowed apply together. One more is refused, unless it differs in
// pattern, dimension or priority.
func TestManyTies(t *testing.T) {
	const tie = `{"name":"r%d",` + countTen + `}`
	s := changed(t, new(Set), tierBody(numbered(schema.MaxTies, tie)))
	if found := matchAll(t, s, limit.Request{Tier: "free"}); len(found) != schema.MaxTies || found[15].Rule.Name != "r15" {
		t.Errorf("limits are %s", ruleNames(found))
	}
	_, err := s.With(tierBody(numbered(schema.MaxTies+1, tie)))
	checkRefused(t, err, "rules[16]: is one rule too many with the same route_pattern, by and priority; at most 16 can apply together")
	for _, other := range []string{`"route_pattern":"/"`, `"by":["ip"]`, `"priority":1`} {
		next := changed(t, s, tierBody(numbered(schema.MaxTies, tie)+`,{"name":"other",`+other+`,`+countTen+`}`))
		if found := matchAll(t, next, limit.Request{Tier: "free", Route: "GET /", IP: netip.MustParseAddr("192.0.2.1")}); found[len(found)-1].Rule.Name != "other" {
			t.Errorf("%s: limits are %s", other, ruleNames(found))
		}
	}
}

func TestManyTiers(t *testing.T) {
	const empty = `"t%d":[]`
	s := parse(t, `{"tiers":{`+numbered(MaxTiers, empty)+`}}`)
	_, err := Parse("rules.json", []byte(`{"tiers":{`+numbered(MaxTiers+1, empty)+`}}`))
	checkRefused(t, err, "tiers.t1000: is one too many; at most 1000 tiers are allowed")

	more, again := EntityName{Kind: TierEntity, Name: "one-more"}, EntityName{Kind: TierEntity, Name: "t0"}
	_, err = s.With(map[EntityName][]byte{more: []byte(`{"rules":[]}`)})
	checkRefused(t, err, "tiers:1:1: would be 1001; at most 1000 are allowed")
	changed(t, s, map[EntityName][]byte{more: []byte(`{"rules":[]}`), again: nil})
}

func TestManyClientsInAFile(t *testing.T) {
	longtest.Skip(t)
	const some = `"c%d":{"rules":[]}`
	_, err := Parse("rules.json", []byte(`{"tiers":{"t":[]},"clients":{`+numbered(MaxClients+1, some)+`}}`))
	checkRefused(t, err, "clients.c100000: is one too many; at most 100000 clients are allowed")
}

func TestManyClients(t *testing.T) {
	s := parse(t, `{"tiers":{"t":[]},"clients":{"c0":{"rules":[]}}}`)
	ed := Editor{Table: &s.Table, Edit: new(cowmap.Edit)}
	for i := range MaxClients {
		ed.CopyClient("c0", fmt.Sprintf("c%d", i))
	}
	_, err := s.With(map[EntityName][]byte{clientName("one-more"): []byte(`{"tier":"t"}`)})
	checkRefused(t, err, "clients:1:1: would be 100001; at most 100000 are allowed")
	changed(t, s, map[EntityName][]byte{clientName("one-more"): []byte(`{"tier":"t"}`), clientName("c7"): nil})
}

func TestManyBytes(t *testing.T) {
	long := strings.Repeat(" ", schema.MaxBodyBytes)
	_, err := ParseClientBody("c", []byte(`{"rules":[]}`+long))
	checkRefused(t, err, "client/c:1:1: is 1048588 bytes long; at most 1048576 are allowed")
	_, err = ParseTierBody("free", []byte(`{"rules":[]}`+long), nil)
	checkRefused(t, err, "tier/free:1:1: is 1048588 bytes long")
}

func TestManyBytesOnceDefaultsAreFilledIn(t *testing.T) {
	longtest.Skip(t)
	var b strings.Builder
	for i := range MaxRules {
		fmt.Fprintf(&b, `,{"name":"r%d","route_pattern":"/%d/%s","algorithm":"fixed_window","limit":1,"window":"1s"}`, i, i, strings.Repeat("a", 880))
	}
	_, err := ParseTierBody("free", []byte(`{"rules":[`+b.String()[1:]+`]}`), nil)
	checkRefused(t, err, "bytes long as JSON; at most 1048576 are allowed")
}

// Clients with equal rules share them, but not their counters, and Explain names the right
// client.
func TestClientsShare(t *testing.T) {
	const body = `{"rules":[{"name":"own",` + countTen + `}]}`
	s := changed(t, new(Set), map[EntityName][]byte{clientName("a"): []byte(body), clientName("b"): []byte(body)})
	s = changed(t, s, map[EntityName][]byte{clientName("c"): []byte(body)})
	if s.Compiled(clientName("a")).Origin != s.Compiled(clientName("b")).Origin || s.Compiled(clientName("a")).Origin != s.Compiled(clientName("c")).Origin {
		t.Error("equal rules are compiled for each client")
	}
	counters := map[string]string{}
	for _, id := range []string{"a", "b", "c"} {
		w := matchAll(t, s, limit.Request{Key: id})
		if other, taken := counters[string(w[0].Counter)]; taken {
			t.Errorf("%s and %s share a counter", id, other)
		}
		counters[string(w[0].Counter)] = id
		if d, err := describeCounter(w[0].Counter); err != nil || d.Of != clientName(id) {
			t.Errorf("the counter of %s is of %v, %v", id, d.Of, err)
		}
		if x, err := explain.Request(s, &limit.Request{Key: id}); err != nil || x.Client != id || x.Rules[0].Of != "client/"+id {
			t.Errorf("%s is explained as %+v, %v", id, x, err)
		}
	}
}

// Each client has its own warnings, with its name.
func TestWarningsAreNotShared(t *testing.T) {
	const body = `{"rules":[{"name":"few","algorithm":"sliding_window_counter","limit":3,"window":"60s"}]}`
	s := changed(t, new(Set), map[EntityName][]byte{clientName("a"): []byte(body), clientName("b"): []byte(body)})
	if w := s.Warnings(); len(w) != 2 || !strings.HasPrefix(w[0], "client/a:") || !strings.HasPrefix(w[1], "client/b:") {
		t.Errorf("warnings %q", w)
	}
}

func TestClientsWithoutLimitAreWarnedOf(t *testing.T) {
	const file = `
tiers:
  free: []
  paid: [{name: p, algorithm: token_bucket, limit: 10, window: 60s}]
%s
clients:
  a: {tier: free}
  b: {tier: paid}
  c: {tier: free, rules: [{name: own, unlimited: true}]}
`
	want := `client/a: tier: "free" has no rules, and neither does the tier default: nothing limits the client`
	for standard, n := range map[string]int{"": 1, "  default: []": 1, "  default: [{name: d, algorithm: token_bucket, limit: 10, window: 60s}]": 0} {
		s := parse(t, fmt.Sprintf(file, standard))
		if w := s.Warnings(); len(w) != n || n > 0 && w[0] != want {
			t.Errorf("%s: warnings %q", standard, w)
		}
	}
}
