package rules

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	ipaddress "github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/limit"
)

var listNow = time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)

const listFile = `
exempt:
  - route: GET /healthz
  - route: /static/
  - ip: 10.0.0.0/8
  - client: monitoring
  - {client: batch, ip: 198.51.100.1, route: jobs.run}
blocked:
  - ip: 192.0.2.0/24
  - {ip: 192.0.2.1, until: 2020-01-01T00:00:00Z}
  - {ip: 10.6.6.6}
  - {ip: 2001:db8::1}
  - {client: cust_13, until: 2027-01-01T00:00:00Z}
  - client: 1234
  - route: /wp-admin/
tiers:
  default: [{name: all, algorithm: token_bucket, limit: 1, window: 1s}]
`

func parseLists(t testing.TB, text string) *Set {
	t.Helper()
	set, err := Parse("rules.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func TestListing(t *testing.T) {
	set, ip := parseLists(t, listFile), netip.MustParseAddr
	for _, c := range []struct {
		req  limit.Request
		want EntityKind
	}{
		{limit.Request{Key: "a"}, ""},
		{limit.Request{Key: "a", IP: ip("192.0.2.9")}, BlockedEntity},
		{limit.Request{Key: "a", IP: ip("::ffff:192.0.2.9")}, BlockedEntity},
		{limit.Request{Key: "a", IP: ip("192.0.2.1")}, BlockedEntity},  // its own entry has expired
		{limit.Request{Key: "a", IP: ip("2001:db8::")}, BlockedEntity}, // as a gateway masks it
		{limit.Request{Key: "ip:192.0.2.9"}, BlockedEntity},
		{limit.Request{Key: "monitoring", IP: ip("192.0.2.9")}, BlockedEntity},
		{limit.Request{Key: "a", IP: ip("10.6.6.6")}, BlockedEntity},
		{limit.Request{Key: "cust_13", Route: "GET /healthz"}, BlockedEntity},
		{limit.Request{Key: "1234"}, BlockedEntity},
		{limit.Request{Key: "monitoring", Claimed: true}, ExemptEntity},
		{limit.Request{Key: "a", IP: ip("10.1.1.1")}, ExemptEntity},
		{limit.Request{Key: "ip:10.1.1.1"}, ExemptEntity},
		{limit.Request{Key: "10.1.1.1", Claimed: true}, ""},
		{limit.Request{Key: "10.1.1.1", Secret: true}, ""},
		{limit.Request{Key: "ip:10.1.1.1", IP: ip("203.0.113.1")}, ""},
		{limit.Request{Key: "batch", IP: ip("198.51.100.1"), Route: "jobs.run"}, ExemptEntity},
		{limit.Request{Key: "other", IP: ip("198.51.100.1"), Route: "jobs.run"}, ""},
		{limit.Request{Key: "batch", IP: ip("198.51.100.1")}, ""},
		{limit.Request{Key: "batch", Route: "jobs.run"}, ""},
	} {
		if got := set.Lists().Listing(&c.req, listNow); got.Kind != c.want {
			t.Errorf("%+v: got %+v, want %q", c.req, got, c.want)
		}
	}
}

func TestListedRoutesAndPathTricks(t *testing.T) {
	set := parseLists(t, listFile)
	for want, routes := range map[EntityKind][]string{
		ExemptEntity:  {"GET /healthz", "HEAD /healthz", "GET /healthz?full=1", "GET /static/", "GET /static/a%20b.png", "GET /static/.well-known"},
		BlockedEntity: {"GET /wp-admin", "GET /static/../wp-admin/x", "GET /static/..%2Fwp-admin/x", "GET /wp-admin/../healthz", "GET //wp-admin/"},
		"": {
			"", "POST /healthz", "GET /healthz/../admin", "GET /admin/../healthz", "GET /admin/%2e%2e/healthz", "GET /healthz;/admin",
			"GET /static/../admin", "GET /static/..%2Fadmin", "GET /static/..;/admin", `GET /static/..\admin`, "GET /static/%252e%252e/admin",
			"GET //static/admin", "GET /admin#/../healthz", "GET /admin?/healthz", "GET /HEALTHZ",
		},
	} {
		for _, route := range routes {
			if got := set.Lists().Listing(&limit.Request{Key: "a", Route: route}, listNow); got.Kind != want {
				t.Errorf("%q: got %+v, want %q", route, got, want)
			}
		}
	}
	if got := set.IgnoringPathCase().Lists().Listing(&limit.Request{Route: "GET /HEALTHZ"}, listNow); got.Kind != ExemptEntity {
		t.Errorf("ignoring case: got %+v", got)
	}
}

func TestListsFollowTheIPv6Prefix(t *testing.T) {
	narrow := parseLists(t, listFile).WithIPv6Prefix(128)
	for addr, want := range map[string]EntityKind{"2001:db8::1": BlockedEntity, "2001:db8::2": ""} {
		if got := narrow.Lists().Listing(&limit.Request{IP: netip.MustParseAddr(addr)}, listNow); got.Kind != want {
			t.Errorf("%s: got %+v, want %q", addr, got, want)
		}
	}
}

// A search finds what a scan of all entries finds, and a change leaves the earlier Sets as they were.
func TestLawListsEqualAScan(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	address := func() netip.Addr {
		return netip.AddrFrom4([4]byte{10, byte(random.IntN(4)), byte(random.IntN(64)), byte(random.IntN(256))})
	}
	sets := []*Set{new(Set)}
	for _, size := range []int{5, 2 * fewChanges, 5, 2 * fewChanges, 5} {
		last, changes := sets[len(sets)-1], map[EntityName][]byte{}
		for name := range last.Entities() {
			if len(changes) < size/2 {
				changes[name] = nil
			}
		}
		for len(changes) < size {
			e := ListEntry{IP: ipaddress.NetworkText(netip.PrefixFrom(address(), 22+random.IntN(11)).Masked()), Client: []string{"", "a", "b"}[random.IntN(3)]}
			e.Until = listNow.Add(time.Duration(random.IntN(200)-150) * time.Second)
			name, body := e.Entity(BlockedEntity)
			changes[name] = body
		}
		next, err := last.With(changes)
		if err != nil {
			t.Fatal(err)
		}
		sets = append(sets, next)
	}
	for _, set := range sets {
		all := slices.Collect(set.lists.All(BlockedEntity))
		networks := map[ListEntry]netip.Prefix{}
		for _, e := range all {
			networks[e] = set.Lists().NetworkOfBan(e.IP)
		}
		for range 200 {
			req := limit.Request{Key: "a", IP: address()}
			var want time.Time
			for _, l := range all {
				if networks[l].Contains(req.IP) && l.Client != "b" && l.Until.After(listNow) && l.Until.After(want) {
					want = l.Until
				}
			}
			if got := set.Lists().Listing(&req, listNow); !got.Entry.Until.Equal(want) {
				t.Fatalf("%v: got %+v, want a block until %v", req.IP, got, want)
			}
		}
	}
}

func TestVerdictOfABlock(t *testing.T) {
	for until, want := range map[time.Time]time.Duration{{}: 0, listNow.Add(time.Hour): time.Hour, listNow.AddDate(7000, 0, 0): limit.MaxWindow} {
		l := parseList(t, BlockedEntity, ListEntry{Client: "a", Until: until}).Lists().Listing(&limit.Request{Key: "a"}, listNow)
		if v := l.Verdict(listNow); v.Allowed || v.Reason != limit.Blocked || v.RetryAfter != want || v.Rule.Name != "blocked" {
			t.Errorf("until %v: got %+v", until, v)
		}
	}
}

func TestListsSurviveJSON(t *testing.T) {
	set := parseLists(t, listFile+"clients: {}\n")
	long := parseList(t, ExemptEntity, ListEntry{Client: strings.Repeat("&", limit.MaxKeyBytes)})
	for _, set := range []*Set{set, long} {
		if changes := diff.Sets(set, parseLists(t, string(set.LimitsJSON()))); len(changes) > 0 {
			t.Errorf("changes: %v", changes)
		}
	}
}

func TestRepeatedEntryKeepsTheLaterEnd(t *testing.T) {
	set := parseLists(t, "blocked: [{ip: 192.0.2.1}, {ip: 192.0.2.1/32, until: '2020-01-01T00:00:00Z'}]")
	if got, want := string(set.Lists().JSON(BlockedEntity)), `{"blocked":[{"ip":"192.0.2.1"}]}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestBadListEntries(t *testing.T) {
	for text, want := range map[string]string{
		"exempt: [{}]":                                      "exempt[0]: says nothing about requests",
		"exempt: [{ip: '', client: a}]":                     "exempt[0].ip: is empty",
		"exempt: [{route: /a}, {route: '/b/*'}]":            "exempt[1].route:",
		"blocked: [192.0.2.1]":                              "it must be a mapping, like {ip:",
		"blocked: {ip: 192.0.2.1}":                          "it must be a list",
		"blocked: [{ip: 192.0.2.*}]":                        "blocked[0].ip: \"192.0.2.*\" is not an IP address",
		"blocked: [{key: a}]":                               "blocked[0].key: unknown field",
		"blocked: [{client: a, until: 1h}]":                 "blocked[0].until: is \"1h\"; it must be a date and time",
		"blocked: [{ip: '::1', secret: true}]":              "the entry has no client",
		"blocked: [{client: sk_1, secret: true, until: 5}]": "until: is 5",
	} {
		_, err := Parse("rules.yaml", []byte(text))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "sk_1") {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestSecretListEntries(t *testing.T) {
	file := parseList(t, BlockedEntity, ListEntry{Client: "sk_1", Secret: true}, ListEntry{Client: "plain"})
	set := file.HashingNames(customer.NewNamer(HashedNames, [16]byte{1}))
	if shown := string(set.LimitsJSON()) + string(file.WithoutSecretClients().LimitsJSON()); strings.Contains(shown, "sk_1") {
		t.Errorf("the key is shown: %s", shown)
	}
	for _, key := range []string{"sk_1", "plain"} {
		if got := set.Lists().Listing(&limit.Request{Key: key, Secret: true}, listNow); got.Kind != BlockedEntity {
			t.Errorf("%s: got %+v", key, got)
		}
		name, err := set.Lists().Find(EntityName{Kind: BlockedEntity, Name: "client=" + key})
		if _, found := set.Lists().Entry(name); err != nil || !found {
			t.Errorf("%s is not found as %v: %v", key, name, err)
		}
	}
}

func TestWarningOfABanByLimitZero(t *testing.T) {
	warnings := parsef(t, "{tiers: {default: []}, clients: {192.0.2.0/24: {rules: [%s]}, alice: {rules: [%[1]s]}}}", hourly("never", 0)).Warnings()
	if len(warnings) != 1 || !strings.Contains(warnings[0], `write blocked: [{ip: "192.0.2.0/24"}]`) {
		t.Errorf("warnings: %q", warnings)
	}
}

// manyNetworks returns a Set that blocks n networks, and exempts a route.
func manyNetworks(tb testing.TB, n int) *Set {
	var text strings.Builder
	text.WriteString("tiers: {default: [{name: all, algorithm: token_bucket, limit: 1, window: 1s}]}\nexempt: [{route: GET /healthz}]\nblocked:\n")
	for i := range n {
		fmt.Fprintf(&text, "  - ip: %d.%d.%d.0/24\n", 1+i%200, i/200%256, i/(200*256))
	}
	return parseLists(tb, text.String())
}

func TestMatchListsDoesNotAllocate(t *testing.T) {
	set := manyNetworks(t, 2_000)
	var m match.Matches
	for addr, want := range map[string]EntityKind{"1.0.0.1": BlockedEntity, "222.0.0.1": ExemptEntity} {
		req := limit.Request{Key: "a", IP: netip.MustParseAddr(addr), Route: "GET /healthz"}
		allocations := testing.AllocsPerRun(10, func() {
			set.Identify(&req, &m.Customer)
			if set.Lists().Match(&req, listNow, &m).Kind != want {
				t.Errorf("%s is not %s", addr, want)
			}
		})
		if allocations > 0 {
			t.Errorf("%s: %v allocations", addr, allocations)
		}
	}
}

func BenchmarkLists(b *testing.B) {
	for _, n := range []int{1, 100_000} {
		set := manyNetworks(b, n)
		b.Run(fmt.Sprint("match/networks=", n), func(b *testing.B) {
			var m match.Matches
			req := limit.Request{Key: "alice", Route: "GET /v1/charges"}
			for i := uint32(0); b.Loop(); i += 2654435761 {
				req.IP = netip.AddrFrom4([4]byte{byte(i >> 24), byte(i >> 16), byte(i >> 8), byte(i)})
				set.Identify(&req, &m.Customer)
				set.Lists().Match(&req, listNow, &m)
			}
		})
		b.Run(fmt.Sprint("block/networks=", n), func(b *testing.B) {
			name, body := ListEntry{IP: "7.7.7.7"}.Entity(BlockedEntity)
			for b.Loop() {
				if _, err := set.With(map[EntityName][]byte{name: body}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func TestBlocksOfFollowsTheIPv6Prefix(t *testing.T) {
	set := parseList(t, BlockedEntity, ListEntry{IP: "2001:db8::1"})
	for _, req := range []limit.Request{{IP: netip.MustParseAddr("2001:db8::2")}, {Key: "ip:2001:db8::"}} {
		if blocks := set.Lists().BansOf(&req, listNow); len(blocks) != 1 {
			t.Errorf("%+v: got %v", req, blocks)
		}
	}
}

func TestWarningsOfListsWithoutEffect(t *testing.T) {
	const domain = "domains: {edge: {descriptors: [{key: a, rate_limit: {unit: second, requests_per_unit: 1}}]}}\n"
	const tier = "tiers: {default: [{name: all, algorithm: token_bucket, limit: 1, window: 1s}]}\n"
	for text, want := range map[string]string{
		domain + "exempt: [{ip: 192.0.2.1}]":                           "exempt: does not apply to Envoy's descriptors",
		tier + "exempt: [{client: 10.1.0.0/16}, {client: 10.0.0.0/8}]": `exempt: client: "10.0.0.0/8" matches only a key`,
		domain + "blocked: [{ip: 192.0.2.1}, {client: a/b}]":           "",
	} {
		got := strings.Join(parseLists(t, text).Warnings(), "\n")
		if !strings.HasPrefix(got, want) || (got == "") != (want == "") || strings.Contains(got, "\n") {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
