package match_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// beside returns the address limits that a request with a made-up key has to pass.
func beside(t *testing.T, file string, req limit.Request) (names []string, found []Winner) {
	t.Helper()
	s := parse(t, file)
	req.IP = netip.MustParseAddr("192.0.2.1")
	plain := len(matchAll(t, s, req))
	req.Claimed = true
	for _, w := range matchAll(t, s, req)[plain:] {
		names, found = append(names, w.Rule.Name), append(found, w)
	}
	return names, found
}

func TestLimitsByAddress(t *testing.T) {
	for name, tt := range map[string]struct {
		rules string
		want  string
	}{
		"one":             {`{name: a, algorithm: fixed_window, limit: 3, window: 60s}`, "a-by-address"},
		"two together":    {`{name: a, algorithm: fixed_window, limit: 3, window: 60s}, {name: b, algorithm: token_bucket, limit: 3, window: 1s}`, "a-by-address b-by-address"},
		"a name is taken": {`{name: a, algorithm: fixed_window, limit: 3, window: 60s}, {name: a-by-address, algorithm: fixed_window, limit: 3, window: 60s}`, "a-by-address-by-address a-by-address-by-address-by-address"},
		"each route":      {`{name: a, by: [client, route], algorithm: fixed_window, limit: 3, window: 60s}`, "a-by-address"},
		"refused already": {`{name: a, by: [client, attribute x], on_missing: deny, algorithm: fixed_window, limit: 3, window: 60s}`, ""},
		"shadow":          {`{name: a, algorithm: fixed_window, limit: 3, window: 60s, shadow: true}`, ""},
		"unlimited":       {`{name: a, unlimited: true}`, ""},
		"nothing":         {`{name: a, algorithm: fixed_window, limit: 0, window: 60s}`, ""},
		"by address":      {`{name: a, by: [ip], algorithm: fixed_window, limit: 3, window: 60s}`, ""},
		"above all":       {`{name: a, algorithm: fixed_window, limit: 9007199254740991, window: 60s}`, ""},
	} {
		names, _ := beside(t, "tiers: {default: ["+tt.rules+"]}", limit.Request{Key: "k", Route: "GET /x"})
		if got := strings.Join(names, " "); got != tt.want {
			t.Errorf("%s: %q, want %q", name, got, tt.want)
		}
	}
	if names, _ := beside(t, fileOf("k"), limit.Request{Key: "k"}); len(names) > 0 {
		t.Errorf("beside a client's own rule: %q", names)
	}
}

func TestAddressLimitsOfASet(t *testing.T) {
	s := parse(t, `
tiers:
  default: [{name: a, algorithm: fixed_window, limit: 3, window: 60s}, {name: b, unlimited: true, priority: 1}]
  free: [{name: c, algorithm: fixed_window, limit: 3, window: 60s}]
clients: {k: {rules: [{name: d, algorithm: fixed_window, limit: 3, window: 60s}]}}`)
	var names []string
	for r := range s.AddressLimits() {
		names = append(names, r.Tier+"/"+r.Name)
	}
	if got := strings.Join(names, " "); got != "default/a-by-address free/c-by-address" {
		t.Errorf("limits by address are %q", got)
	}
	for range s.AddressLimits() {
		break // stopping the iterator early must work
	}
}

// A client that uses up its own limit is never refused by the limit of its address.
func TestAddressAdmitsTenClients(t *testing.T) {
	for _, tt := range []struct {
		rule   string
		want   limit.Spec
		atOnce int64
	}{
		{"algorithm: sliding_window_log, limit: 3, window: 60s", limit.Spec{Limit: 30, Window: time.Minute}, 30},
		{"algorithm: token_bucket, limit: 100, window: 60s, burst: 20", limit.Spec{Limit: 1000, Window: time.Minute}, 1000},
		{"algorithm: token_bucket, limit: 1, window: 60s, burst: 20", limit.Spec{Limit: 10, Window: time.Minute, Burst: 200}, 200},
		{"algorithm: leaky_bucket, limit: 1, window: 1s, burst: 4", limit.Spec{Limit: 10, Window: time.Second, Burst: 50}, 50},
		{"algorithm: fixed_window, limit: 5, window: day", limit.Spec{Limit: 50, Window: 24 * time.Hour}, 50},
		{"algorithm: fixed_window, limit: 5, window: month", limit.Spec{Limit: 50, Window: 28 * 24 * time.Hour}, 50},
	} {
		_, found := beside(t, "tiers: {default: [{name: a, on_failure: deny, durability: sync, "+tt.rule+"}]}", limit.Request{Key: "k"})
		tt.want.Algorithm, tt.want.Durability = limit.TokenBucket, limit.DurabilityNone
		if len(found) != 1 || found[0].Rule.Spec != tt.want || found[0].Rule.Capacity() != tt.atOnce || found[0].Rule.OnFailure != limit.FailAllow {
			t.Errorf("%s: %+v", tt.rule, found)
		}
	}
}

// The counter of an address differs from every rule's, and its name can be parsed.
func TestCounterOfAnAddress(t *testing.T) {
	_, found := beside(t, `tiers: {default: [{name: a, algorithm: token_bucket, limit: 3, window: 60s}]}`, limit.Request{Key: "k"})
	byIP := match(t, parse(t, `tiers: {default: [{name: a, by: [ip], algorithm: token_bucket, limit: 3, window: 60s}]}`),
		limit.Request{Key: "k", IP: netip.MustParseAddr("192.0.2.1")})
	if string(found[0].Counter) == string(byIP.Counter) {
		t.Errorf("%q counts for two rules", byIP.Counter)
	}
	c, err := describeCounter(found[0].Counter)
	if err != nil || !c.ByAddress || c.Of != tierName("default") || c.Rule != "a" || len(c.Values) != 1 || c.Values[0] != "192.0.2.1" {
		t.Errorf("%+v, %v", c, err)
	}
	if c, err := describeCounter(byIP.Counter); err != nil || c.ByAddress {
		t.Errorf("%+v, %v", c, err)
	}
}

// Address limits never take a request over the most limits that it may have.
func TestLimitsByAddressAreBounded(t *testing.T) {
	attributes := map[string]string{}
	full := func(of, first string) string { // as many rules as one tier or client may have
		var list []string
		for i := range schema.MaxEntityLimits {
			by := first
			if i >= schema.MaxTies {
				by = fmt.Sprintf("attribute %s%d", of, i/schema.MaxTies)
				attributes[by[len("attribute "):]] = ""
			}
			list = append(list, fmt.Sprintf("{name: r%d, by: [%s], algorithm: token_bucket, limit: 3, window: 60s}", i, by))
		}
		return "[" + strings.Join(list, ", ") + "]"
	}
	file := "tiers: {free: " + full("tier", "client") + ", default: " + full("default", "ip") + "}"
	for file, want := range map[string]int{
		file: schema.MaxTies,
		file + "\nclients: {k: {rules: " + full("client", "route") + "}}": 0,
	} {
		if names, _ := beside(t, file, limit.Request{Key: "k", Tier: "free", Route: "r", Attributes: attributes}); len(names) != want {
			t.Errorf("%d limits by address, want %d", len(names), want)
		}
	}
}

// The address limit of a rule that counts by more than the client has the same other dimensions.
func TestCounterOfAnAddressBesideOthers(t *testing.T) {
	file := `tiers: {default: [{name: a, by: [ip, route, client, attribute x], algorithm: fixed_window, limit: 3, window: 60s}]}`
	counter := func(key, route string) string {
		names, found := beside(t, file, limit.Request{Key: key, Route: route, Attributes: map[string]string{"x": "y"}})
		if len(names) != 1 {
			t.Fatalf("limits by address: %q", names)
		}
		return string(found[0].Counter)
	}
	c, err := describeCounter([]byte(counter("k", "GET /a")))
	if err != nil || !c.ByAddress || strings.Join(c.Values, " ") != "192.0.2.1 GET /a 192.0.2.1 y" {
		t.Errorf("%+v, %v", c, err)
	}
	if counter("k", "GET /a") != counter("other", "GET /a") || counter("k", "GET /a") == counter("k", "GET /b") {
		t.Error("the counter is not that of the address and the route")
	}
}

func TestAListedKeyHasNoBackstop(t *testing.T) {
	file := "tiers: {default: [" + hourly("a", 3) + "]}\nclients: {listed: {tier: default}, 192.0.2.0/24: {tier: default}}"
	inCode := &limit.CallerLimit{Name: "a", Algorithm: limit.TokenBucket, Limit: 3, Window: time.Hour}
	for key, want := range map[string]int{"listed": 0, "unlisted": 1, "ip:192.0.2.1": 1} {
		for _, own := range []*limit.CallerLimit{nil, inCode} {
			if names, _ := beside(t, file, limit.Request{Key: key, Limit: own}); len(names) != want {
				t.Errorf("%s with the limit %v: got the backstops %q, want %d", key, own, names, want)
			}
		}
	}
}
