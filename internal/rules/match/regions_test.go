package match_test

import (
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

const globalTier = "tiers: {default: [{name: q, scope: Global, algorithm: token_bucket, limit: 600, window: 1m}]}\n"

func TestRegionsInAFile(t *testing.T) {
	file, err := Parse("f", []byte(globalTier+`regions: {us: {connect: " us:7705"}, eu: {weight: 2, connect: ["[::1]:1", b:2]}, old: {gone: yes, weight: }}`))
	if err != nil {
		t.Fatal(err)
	}
	plain := parse(t, globalTier+`regions:
  eu: {weight: 2, connect: ["[::1]:1", "b:2"]}
  old: {weight: 1, gone: true}
  us: {weight: 1, connect: ["us:7705"]}`)
	if changes := diff.Sets(file, plain); len(changes) > 0 || len(file.Warnings()) > 0 {
		t.Errorf("%v %v", changes, file.Warnings())
	}
	bodies := map[EntityName][]byte{}
	for name, body := range file.Entities() {
		bodies[name] = body
	}
	travelled, err := new(Set).With(bodies)
	if err != nil || string(travelled.IgnoringPathCase().LimitsJSON()) != string(file.LimitsJSON()) {
		t.Fatalf("%v: %s", err, file.LimitsJSON())
	}
	for rule := range travelled.Rules() {
		if part := PartOf(rule, "eu", schema.Weights(travelled.Regions())); part != (limit.Part{Limit: 400, Capacity: 400}) || rule.Scope != limit.ScopeGlobal {
			t.Errorf("%+v of %s", part, algorithm.EncodeSpec(rule.Spec))
		}
	}
}

func TestWrongRegions(t *testing.T) {
	for text, want := range map[string]string{
		globalTier + "regions: []":                                     "must be a mapping",
		globalTier + "regions: {}":                                     "has no region with a weight",
		globalTier + "regions: {eu: {weight: 0, connect: a:1}}":        "has no region with a weight",
		globalTier + "regions: {eu: {weight: -1, connect: a:1}}":       "regions.eu.weight: is -1",
		globalTier + "regions: {EU_1: {connect: a:1}}":                 "is not a valid region name",
		globalTier + "regions: {eu: {weight: 1}}":                      "regions.eu.connect: is missing",
		globalTier + "regions: {eu: {connect: [a]}}":                   "must be host:port",
		globalTier + `regions: {eu: {connect: ["https://a:1"]}}`:       "must be host:port",
		globalTier + "regions: {eu: {connect: a:1, address: b}}":       "unknown field; expected one of: weight",
		strings.Replace(globalTier, "Global", "world", 1):              "use region or global",
		strings.Replace(globalTier, "token_bucket", "leaky_bucket", 1): "add delay: false",
	} {
		if _, err := Parse("f", []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %q", text, err, want)
		}
	}
}

func TestWarningsOfGlobalRules(t *testing.T) {
	for regions, want := range map[string]string{
		"": "no regions are listed",
		"regions: {a: {connect: a:1}, b: {weight: 99, connect: b:1}}": "gives the region a a share of only 6",
	} {
		set, err := Parse("f", []byte(globalTier+regions))
		if err != nil || len(set.Warnings()) != 1 || !strings.Contains(set.Warnings()[0], want) {
			t.Errorf("%s: %v; want %q", regions, err, want)
		}
	}
}

func TestAddressesNeedNoQuotes(t *testing.T) {
	for _, region := range []string{
		"eu: {weight: 2, connect: [eu.example.com:7705, 10.0.0.1:7705]}",
		"eu: {connect: [eu.example.com:7705,10.0.0.1:7705], weight: 2}",
		"eu:\n    connect: [eu.example.com:7705, 10.0.0.1:7705]",
		"eu:\n    connect:\n      - eu.example.com:7705\n      - 10.0.0.1:7705",
	} {
		set, err := Parse("f", []byte(globalTier+"regions:\n  "+region+"\n  us: {connect: us.example.com:7705, weight: 1}"))
		if err != nil {
			t.Fatal(err)
		}
		if r := set.Regions(); strings.Join(append(r[0].Connect, r[1].Connect...), " ") != "eu.example.com:7705 10.0.0.1:7705 us.example.com:7705" {
			t.Errorf("%s: %+v", region, r)
		}
	}
}
