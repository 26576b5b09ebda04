package match_test

import (
	"bytes"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

// allocated returns how many bytes f allocates.
func allocated(f func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}

func repeated(head string, n int, format, tail string) []byte {
	text := []byte(head)
	for i := range n {
		text = fmt.Appendf(text, format, i+1)
	}
	return append(text, tail...)
}

// clientFiles return the same n clients in each form.
var clientFiles = map[string]func(n int) []byte{
	"block": func(n int) []byte {
		return repeated("tiers:\n  t: []\nclients:\n  z:\n    tier: t\n", n-1,
			"  c%d:\n    rules:\n      - name: own\n        algorithm: token_bucket\n        limit: %[1]d\n        window: 60s\n", "")
	},
	"flow": func(n int) []byte {
		return repeated("{tiers: {t: []}, clients: {", n-1, "c%d: {rules: [{name: own, algorithm: token_bucket, limit: %[1]d, window: 60s}]}, ", "z: {tier: t}}}")
	},
	"no spaces": func(n int) []byte {
		return repeated("tiers: {t: []}\nclients:\n", n-1, "  c%d: {rules:[{name:own,algorithm:token_bucket,limit:%[1]d,window:60s}]}\n", "  z: {tier:t}")
	},
	"JSON": func(n int) []byte {
		return repeated(`{"tiers":{"t":[]},"clients":{`, n-1, `"c%d":{"rules":[{"name":"own","algorithm":"token_bucket","limit":%[1]d,"window":"60s"}]},`, `"z":{"tier":"t"}}}`)
	},
}

func TestCostOfClientsIsLinear(t *testing.T) {
	clients := longtest.Size(110, 500)
	want := parse(t, string(clientFiles["JSON"](10*clients))).LimitsJSON()
	for form, file := range clientFiles {
		small, large := string(file(clients)), string(file(10*clients))
		var set *Set
		few := allocated(func() { parse(t, small) })
		many := allocated(func() { set = parse(t, large) })
		if many > 12*few {
			t.Errorf("%s: %d clients allocate %d bytes, and ten times as many allocate %d", form, clients, few, many)
		}
		if !bytes.Equal(set.LimitsJSON(), want) {
			t.Errorf("%s: the rules differ from those in JSON", form)
		}
	}
}

func TestMostClientsAreReadBack(t *testing.T) {
	clients := longtest.Size(1100, MaxClients)
	set := parse(t, string(repeated("tiers: {t: []}\nclients:\n", clients, "  customer_%030d: {tier: t}\n", "")))
	again := parse(t, `{"etag":"1","body":`+string(set.LimitsJSON())+"}")
	if !bytes.Equal(again.LimitsJSON(), set.LimitsJSON()) {
		t.Error("the rules differ")
	}
}

func TestDomainOfManyRoutes(t *testing.T) {
	const name = "httproute/team/service-number-%[1]d/rule/0/match/0/api_internal_example_com"
	const route = "- key: " + name + "\n  value: " + name + "\n  descriptors:\n  - key: masked_remote_address\n    value: 0.0.0.0/0\n" +
		"    descriptors:\n    - key: remote_address\n      rate_limit:\n        unit: day\n        requests_per_unit: 10\n"
	routes := longtest.Size(140, 14_000)
	minBytes := longtest.Size(40<<10, 4<<20)
	shop := EntityName{Kind: DomainEntity, Name: "shop"}
	body, _ := parse(t, string(repeated("domain: shop\ndescriptors:\n", routes, route, ""))).Entity(shop)
	if len(body) <= minBytes {
		t.Errorf("the body has only %d bytes", len(body))
	}
	changed(t, new(Set), map[EntityName][]byte{shop: body})
}

func TestRefusalsAreCheap(t *testing.T) {
	tiny := strings.Repeat("1,", 2<<20)
	var aliases, merges strings.Builder
	for i := range 40 {
		fmt.Fprintf(&aliases, "l%d: &l%[1]d [*l%d, *l%[2]d]\n", i+1, i)
		fmt.Fprintf(&merges, "l%d: &l%[1]d {<<: [*l%d, *l%[2]d]}\n", i+1, i)
	}
	for _, tt := range []struct{ name, file, want string }{
		{"tiny values", "tiers: {a: [" + tiny + "]}", "has more than 1500000 keys and values"},
		{"tiny values in JSON", `{"clients":{"a":[` + tiny + "1]}}", "clients: has more than 100000 keys and values"},
		{"tiny values outside", "other: [" + tiny + "]", "has more than 1500000 keys and values"},
		{"tiny values after a Unicode line end", "domain: a\n#\u2028descriptors: [" + tiny + "]", "more than 1500000 keys and values"},
		{"tiny values after a carriage return", "domain: a\n#\rdescriptors: [" + tiny + "]", "has more than 1500000 keys and values"},
		{"tiny values after a complex key", "domain: a\n? [b]\n: [" + tiny + "]", "has more than 1500000 keys and values"},
		{"tiny values after a long key", "tiers:\n  ? b\n  : [" + tiny + "]", "has more than 1500000 keys and values"},
		{"tiny values without spaces", "tiers: {a: {" + strings.Repeat("a:1,", 1<<20) + "}}", "has more than 1500000 keys and values"},
		{"nesting", "tiers: " + strings.Repeat("[", 1<<20), "levels deep"},
		{"nesting in JSON", `{"tiers":` + strings.Repeat("[", 1<<20), "levels deep"},
		{"nesting in a domain", "domain: a\ndescriptors: " + strings.Repeat("[", 1<<20), "levels deep"},
		{"aliases", "domain: a\nl0: &l0 [a]\n" + aliases.String(), "too large once its aliases"},
		{"merge keys", "domain: a\nl0: &l0 {a: b}\n" + merges.String(), "too large once its aliases"},
		{"aliases of a long text", "domain: a\nl0: &l0 " + strings.Repeat("a", 50_000) + "\nl1: [" + strings.Repeat("*l0,", 1000) + "]", "too large once its aliases"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			checkRefusedCheaply(t, []byte(tt.file), tt.want)
		})
	}
}

func TestRefusalsOfTheLargestFilesAreCheap(t *testing.T) {
	longtest.Skip(t)
	tiny := strings.Repeat("1,", 2<<20)
	for _, domain := range []string{"domain: a\ndescriptors: [" + tiny + "]", `{"domain":"a","descriptors":[` + tiny + "1]}"} {
		checkRefusedCheaply(t, []byte(domain), "has more than 1500000 keys and values")
	}
}

func TestOneClientTooManyInYAML(t *testing.T) {
	longtest.Skip(t)
	_, err := Parse("f", repeated("tiers: {t: []}\nclients:\n", MaxClients+1, "  c%d: {tier: t}\n", ""))
	checkRefused(t, err, "f:100003:3: clients.c100001: is one too many")
}

func checkRefusedCheaply(t *testing.T, data []byte, want string) {
	t.Helper()
	var err error
	if n := allocated(func() { _, err = Parse("f", data) }); n > 2<<20 {
		t.Errorf("allocates %d bytes", n)
	}
	checkRefused(t, err, want)
}

func TestBodyOfTinyValuesIsRefusedCheaply(t *testing.T) {
	body := []byte(`{"rules":[` + strings.Repeat("1,", 500_000) + "1]}")
	var err error
	if n := allocated(func() { _, err = ParseTierBody("a", body, nil) }); n > 1<<20 {
		t.Errorf("allocates %d bytes", n)
	}
	checkRefused(t, err, "has more than 100000 keys and values")
}

func TestReadingStopsAfterManyProblems(t *testing.T) {
	clients := longtest.Size(10_000, MaxClients)
	data := repeated("tiers: {t: []}\nclients:\n", clients, "  c%d: {teir: t}\n", "")
	var err error
	if n := allocated(func() { _, err = Parse("f", data) }); n > 4<<20 {
		t.Errorf("allocates %d bytes", n)
	}
	checkRefused(t, err, "and at least 980 more")
}

func BenchmarkParseClients(b *testing.B) {
	for form, file := range clientFiles {
		data := file(MaxClients)
		b.Run(form, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, err := Parse("f", data); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
