package match_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/upgrade"
)

const oddDomain = `
domain: web
descriptors:
  - key: 404
    value: 0x10
    unit: day
    rate_limit: &five {unit: hour, requests_per_unit: 1, unit: DAY, requests_per_unit: 5}
    metadata: {weight: 1.5, tags: [a, 2, true], durability: disk}
  - key: path	# behind a tab
    value: ~
    shadow_mode: yes
    rate_limit: {<<: *five, requests_per_unit: 1_000, unit_multiplier: 2}
    descriptors:
      - {key: a, rate_limit: {unlimited: true, unit: whatever, replaces: [{name: x}]}}
      - {key: b, rate_limit: {window: month, timezone: Europe/Berlin, durability: disk, overdraft: Never}}
      - {key: c, rate_limit: {window: 90s, algorithm: Token-Bucket, requests_per_unit: 3, burst: 9, on_failure: allow}}
      - {key: d, rate_limit: {algorithm: concurrency, requests_per_unit: 3, longest: 90s}}
      - {key: e, rate_limit: {unit: day, requests_per_unit: 3, estimate: 2}}
---
domain: second
`

func TestDomainFile(t *testing.T) {
	const want = `{"descriptors":[` +
		`{"key":"404","value":"0x10","rate_limit":{"requests_per_unit":5,"unit":"day"},"metadata":{"durability":"disk","tags":["a",2,true],"weight":1.5}},` +
		`{"key":"path","rate_limit":{"requests_per_unit":1000,"unit":"day","unit_multiplier":2},"shadow_mode":true,"descriptors":[` +
		`{"key":"a","rate_limit":{"unlimited":true,"replaces":[{"name":"x"}]}},` +
		`{"key":"b","rate_limit":{"overdraft":"never","window":"month","timezone":"Europe/Berlin","durability":"disk"}},` +
		`{"key":"c","rate_limit":{"requests_per_unit":3,"algorithm":"token_bucket","window":"90s","burst":9,"on_failure":"allow"}},` +
		`{"key":"d","rate_limit":{"requests_per_unit":3,"algorithm":"concurrency","longest":"90s"}},` +
		`{"key":"e","rate_limit":{"requests_per_unit":3,"unit":"day","estimate":2}}]}]}`
	for _, text := range []string{oddDomain, "\ufeff" + strings.ReplaceAll(oddDomain, "\n", "\r\n")} {
		set, err := Parse("f", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		if body, _ := set.Entity(EntityName{Kind: DomainEntity, Name: "web"}); string(body) != want {
			t.Errorf("%s", body)
		}
		if w := set.Warnings(); len(w) != 4 || !strings.Contains(w[0], "second YAML document") || !strings.Contains(w[1], "f:7:58: unit: appears twice") || !strings.Contains(w[3], "f:6:5: descriptors[0].unit: has no effect") {
			t.Errorf("%q", w)
		}
	}
}

func TestBadDomains(t *testing.T) {
	entry := func(text string) string { return "domain: web\ndescriptors: [" + text + "]" }
	rate := func(text string) string { return entry("{key: a, rate_limit: {" + text + "}}") }
	bomb := "domain: web\nl0: &l0 [a, a]\n"
	for i := range 60 {
		bomb += fmt.Sprintf("l%d: &l%[1]d [*l%d, *l%[2]d]\n", i+1, i)
	}
	for text, want := range map[string]string{
		"# nothing":                 "is empty",
		"descriptors: []":           "domain: is missing",
		"domain: [":                 "is not YAML",
		"domain: caf\xe9":           "is not valid UTF-8",
		bomb:                        "is too large",
		"domain: &a [*a]":           "levels deep",
		entry("user"):               "must be a mapping",
		entry("{value: a}"):         "key: is missing",
		entry("{key: a}, {key: a}"): "appears twice",
		entry("{key: a, algorithm: token_bucket}"):        "algorithm: unknown field",
		entry("{key: a, share_threshold: true}"):          "needs a value that contains a *",
		rate(""):                                          "unit: is missing",
		rate("unit: fortnight"):                           "must be second, minute",
		rate("unit: day, unlimited: true"):                "no effect with unlimited",
		rate("unit: day, window: 1h"):                     "one or the other",
		rate("unit: year, unit_multiplier: 4000000000"):   "100 years",
		rate("unit: day, requests_per_unit: 4294967296"):  "to 4294967295",
		rate(`unit: day, requests_per_unit: "5"`):         "without quotes",
		rate("unit: day, burst: 5"):                       "applies only to token_bucket",
		rate("unit: day, overdraft: yes"):                 "auto, always or never",
		rate("unit: day, replaces: [{}]"):                 "name: is missing",
		rate("unit: day, name: a, replaces: [{name: a}]"): "names the limit itself",

		rate("algorithm: concurrency, unit: day"):                 "unit: does not apply to concurrency",
		rate("algorithm: concurrency, window: 1s"):                "window: does not apply to concurrency",
		rate("algorithm: concurrency, estimate: 5"):               "estimate: does not apply to concurrency",
		rate("algorithm: concurrency, requests_per_unit: 100001"): "requests_per_unit: is 100001",
		rate("algorithm: concurrency, longest: 25h"):              "from 1s to 24h",
		rate("algorithm: concurrency, longest: 60"):               "from 1s to 24h",
		rate("unit: day, longest: 1m"):                            "longest: applies only to",
		rate("unit: day, estimate: 0"):                            "estimate: is 0",
		rate("unit: day, estimate: 5, overdraft: always"):         "overdraft: does not apply",
		rate("unlimited: true, estimate: 5"):                      "no effect with unlimited",
	} {
		if _, err := ParseDomains([]File{{Name: "f", Data: []byte(text)}}, false, upgrade.Measure); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80s: %v, want %q", text, err, want)
		}
	}
}

func TestDomainInTwoFiles(t *testing.T) {
	a, b := File{Name: "a", Data: []byte("{domain: web, descriptors: [{key: a}]}")}, File{Name: "b", Data: []byte("{domain: web, descriptors: [{key: b}]}")}
	if _, err := ParseDomains([]File{a, b}, false, upgrade.Measure); err == nil || !strings.Contains(err.Error(), "is also the domain of a;") {
		t.Error(err)
	}
	if _, err := ParseDomains([]File{a, a}, true, upgrade.Measure); err == nil {
		t.Error("an entry is in both")
	}
	alone, _ := ParseDomains([]File{a}, true, upgrade.Measure)
	both, err := ParseDomains([]File{a, b}, true, upgrade.Measure)
	if got := fmt.Sprint(diff.Sets(alone, both)); err != nil || got != `[domain/web: b: added: {"key":"b"}]` {
		t.Error(got, err)
	}
}

// What one node has read from a file, the others read alike from its body.
func FuzzParseDomains(f *testing.F) {
	f.Add([]byte(oddDomain))
	f.Add([]byte(`{"domain":"a","descriptors":[{"key":"a*","share_threshold":true,"metadata":{"a":1e999}}]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		set, err := ParseDomains([]File{{Name: "f", Data: data}}, false, upgrade.Measure)
		if err != nil {
			_ = err.Error()
			return
		}
		for name, body := range set.Entities() {
			if again, err := schema.CanonicalBody(name, upgrade.RevealDisk(upgrade.DisguiseDisk(body))); err != nil || !bytes.Equal(again, body) {
				t.Fatalf("%s\nis read as\n%s, %v", body, again, err)
			}
		}
	})
}
