package match_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/upgrade"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// Whatever new fields an entity has, its packed form has none, comes back exactly, and enforces every
// limit that would apply without the rules that use always or everyone.
func TestLawPackEntity(t *testing.T) {
	longtest.Checks(t, 20)
	const rest = `,"algorithm":"fixed_window","limit":5,"window":"1h"}`
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.SampledFrom([]EntityName{tierName("free"), tierName(DefaultTier), clientName("alice")}).Draw(t, "entity")
		var all, plain []string
		for _, id := range []string{"a", "b", `\"always\": <&>`, "d"} {
			rule := `{"name":"` + id + `"` + rapid.SampledFrom([]string{"", `,"route_pattern":"/a"`, `,"route_pattern":"/a/"`}).Draw(t, "pattern")
			more := rapid.SampledFrom([]string{"", `,"priority":3`, `,"durability":"disk"`, `,"by":["route"]`, `,"counter":"` + id + `"`,
				`,"starts":"first_request"`, `,"always":true`, `,"always":true,"by":["ip"]`, `,"by":["everyone"]`}).Draw(t, "fields")
			if name.Kind == ClientEntity && strings.Contains(more, "everyone") {
				continue
			}
			all = append(all, rule+more+rest)
			if !strings.Contains(more, `"always":true`) && !strings.Contains(more, "everyone") {
				plain = append(plain, rule+more+rest)
			}
		}
		base := parse(t, "tiers: {free: [], default: [{name: base, algorithm: token_bucket, limit: 1, window: 1s}]}")
		with := func(rules []string) *Set {
			return changed(t, base, map[EntityName][]byte{name: []byte(`{"rules":[` + strings.Join(rules, ",") + `]}`)})
		}
		body, _ := with(all).Entity(name)
		packed := upgrade.Pack(name, body)
		if back := upgrade.Unpack(name, packed); !bytes.Equal(back, body) {
			t.Fatalf("%s\ncame back as %s", body, back)
		}
		if field := newField(packed); field != "" || !bytes.Equal(upgrade.Pack(name, packed), packed) {
			t.Fatalf("%q has the field %q, or changes when it is packed again", packed, field)
		}
		older := changed(t, base, map[EntityName][]byte{name: packed})
		for _, route := range []string{"", "GET /a", "GET /a/b"} {
			req := limit.Request{Key: "alice", Tier: "free", Route: route}
			enforced := matchAll(t, older, req)
			for _, w := range matchAll(t, with(plain), req) {
				if !slices.ContainsFunc(enforced, func(e Winner) bool { return e.Rule.Name == w.Rule.Name }) {
					t.Fatalf("%s\ndoes not enforce %q on %q", packed, w.Rule.Name, route)
				}
			}
		}
	})
}

func TestFieldsOfAClientArePacked(t *testing.T) {
	name := clientName("alice")
	body := []byte(`{"tier":"pro","billing_day":17,"rules":[],"overrides":{"monthly":{"limit":9}}}`)
	packed := upgrade.Pack(name, body)
	if older := bytes.TrimSpace(packed); string(older) != `{"tier":"pro","rules":[]}` || newField(body) != "billing_day" {
		t.Errorf("version 0.2.0 reads %s", older)
	}
	if back := upgrade.Unpack(name, packed); !bytes.Equal(back, body) {
		t.Errorf("it came back as %s", back)
	}
	for n := range packed {
		if back := upgrade.Unpack(name, packed[:n]); !bytes.Equal(back, packed[:n]) {
			t.Fatalf("the first %d bytes became %s", n, back)
		}
	}
}

// A cluster that begins with a file stores it without further checks, so the file must be refused.
func TestEntityWithoutAnOlderFormIsRefused(t *testing.T) {
	tierOf := func(n int, fields func(i int) string) []byte {
		var all []string
		for i := range n {
			all = append(all, fmt.Sprintf(`{"name":"r%d",%s,"algorithm":"fixed_window","limit":5,"window":"1h"}`, i, fields(i)))
		}
		return []byte(`{"rules":[` + strings.Join(all, ",") + `]}`)
	}
	always := func(int) string { return `"always":true` }
	long := func(i int) string {
		return fmt.Sprintf(`"route_pattern":"/%d","counter":"%0128d","block_for":"1h","starts":"first_request"`, i, i)
	}
	name := tierName(DefaultTier)
	for want, body := range map[string][]byte{
		"<nil>":                             tierOf(schema.MaxTies, always),
		"use fewer rules with always: true": tierOf(schema.MaxTies+1, always),
		"use fewer rules or overrides":      tierOf(MaxRules, long),
	} {
		canonical, err := ParseTierBody(name.Name, body, nil)
		if err != nil {
			t.Fatal(err)
		}
		_, inFile := ParseToStore("rules.json", fmt.Appendf(nil, `{"tiers":{"default":%s}}`, body), upgrade.Measure)
		for _, err := range []error{upgrade.CheckPacked(name, canonical), inFile} {
			if !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("the error is %v, want %q", err, want)
			}
		}
	}
}

// Package upgrade has its own bound on the number of rules, which must not be lower than MaxRules.
func TestLargestTierIsUnpackedWhole(t *testing.T) {
	name := tierName("free")
	all := slices.Repeat([]string{`{"counter":"c"}`}, MaxRules)
	body := []byte(`{"rules":[` + strings.Join(all, ",") + `]}`)
	if back := upgrade.Unpack(name, upgrade.Pack(name, body)); !bytes.Equal(back, body) {
		t.Errorf("it came back as %.100s", back)
	}
}

// newField returns a field of a tier or client that version 0.2.0 does not support, or "".
func newField(body []byte) string {
	for _, field := range []string{"billing_day", "overrides", "counter", "always", "block_for", "starts"} {
		if bytes.Contains(body, []byte(`"`+field+`":`)) {
			return field
		}
	}
	if bytes.Contains(body, []byte(`"by":["everyone"]`)) {
		return "by"
	}
	return ""
}
