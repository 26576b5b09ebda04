package match_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestSpellingsOfYAML(t *testing.T) {
	const tier = "tiers: {a: []}\n"
	domain := func(fields string) string { return "domains: {d: {descriptors: [{key: k, " + fields + "}]}}" }
	for written, clean := range map[string]string{
		"tiers: {a: [{name:x, unlimited:true}]}":                                            "tiers: {a: [{name: x, unlimited: true}]}",
		`{tiers:{a:[{name :"x y",by:[ip],unlimited:true}]}}`:                                "tiers: {a: [{name: x y, by: [ip], unlimited: true}]}",
		`blocked: [{route:"GET /a/{id}"}, {route:'/b/{id}'}]`:                               `blocked: [{route: "GET /a/{id}"}, {route: '/b/{id}'}]`,
		"blocked: [{client:a:b}, {ip:2001:db8::1}]":                                         `blocked: [{client: "a:b"}, {ip: "2001:db8::1"}]`,
		"blocked: [{client: a:b}, {client: a?b}]":                                           `blocked: [{client: "a:b"}, {client: "a?b"}]`,
		"blocked:\n- ip: ::1\n- {ip: ::2}":                                                  `blocked: [{ip: "::1"}, {ip: "::2"}]`,
		"blocked: [{client: 12e4}, {client: 089, reason: 1e3}]":                             `blocked: [{client: "12e4"}, {client: "089", reason: "1e3"}]`,
		"blocked: [{client: no}, {client: 010}, {client: 2030-01-01}]":                      `blocked: [{client: "no"}, {client: "010"}, {client: "2030-01-01"}]`,
		"blocked:\n- route: >-\n    POST\n    /a\n":                                         "blocked: [{route: POST /a}]",
		"blocked:\n- client: \"a\"# one\n- {client: b}# two":                                "blocked: [{client: a}, {client: b}]",
		tier + "clients: {user:42: {tier: a}}":                                              tier + `clients: {"user:42": {tier: a}}`,
		tier + "clients: {2001:db8::1: {tier: a}, ::1: {tier: a}}":                          tier + `clients: {"2001:db8::1": {tier: a}, "::1": {tier: a}}`,
		tier + "clients:\n  ? c\n  : tier: |-\n      a\n":                                   tier + "clients: {c: {tier: a}}",
		tier + "regions: {eu: {connect: [eu:1]}, us: {connect: us:2}}":                      tier + `regions: {eu: {connect: ["eu:1"]}, us: {connect: ["us:2"]}}`,
		domain("metadata: {a:b, color:#fff, http://h, urn:a: 1}"):                           domain(`metadata: {a: b, "color:#fff": , "http://h": , "urn:a": 1}`),
		domain("value: True"):                                                               domain(`value: "true"`),
		`{"tiers": {"a": [],},}`:                                                            tier,
		"{\n\t\"tiers\": {\n\t\t\"a\": [], # none\n\t}\n}":                                  tier,
		"tiers:\t# all\n  a:\t[]\t\n":                                                       tier,
		"tiers:\n\t\n  a: []\n \t\n\t":                                                      tier,
		"\t# one\ntiers:\n\t# two\n  a: []\n  \t# three\n":                                  tier,
		"blocked:\n- client:\ta\n\t\n-\t{client: b}\n\t# c\n":                               "blocked: [{client: a}, {client: b}]",
		"tiers:\n  a: [\n  ]\nblocked: [\n{client: a}\n]":                                   tier + "blocked: [{client: a}]",
		"tiers:\r  a: [] # free\r":                                                          tier,
		"---\n# none\n---\n" + tier + "...\n---\n":                                          tier,
		"  tiers:\n    a: []\n":                                                             tier,
		"%YAML 1.1\n---\n" + tier:                                                           tier,
		"# é\n%YAML 1.2 # new\n---\n" + tier:                                                tier,
		tier + "clients:\n  b: &id001\n    tier: a\n  c: *id001\n":                          tier + "clients: {b: {tier: a}, c: {tier: a}}",
		"blocked:\n- client: a\n  until: &id001 2099-01-01\n- client: b\n  until: *id001\n": "blocked: [{client: a, until: 2099-01-01}, {client: b, until: 2099-01-01}]",
		"blocked: [{client: a, until: !!timestamp '2099-01-01 02:03:04+00:00'}]":            "blocked: [{client: a, until: 2099-01-01T02:03:04Z}]",
		"blocked: [{client: a, until: ! '2099-01-01 02:03:04+00:00'}]":                      "blocked: [{client: a, until: 2099-01-01T02:03:04Z}]",
		"<<: {domain: d}":                                               "domain: d",
		"domain: d\rdescriptors: []\r":                                  "domain: d",
		"%YAML 1.1\n---\ndomain: !!str d\n---\n[":                       "domain: d",
		"domain: \"d\"# name\ndescriptors: [{key: k, metadata: {a:b}}]": `{"domain": "d", "descriptors": [{"key": "k", "metadata": {"a:b": null}}]}`,
	} {
		set, err := Parse("f", []byte(written))
		if err != nil {
			t.Errorf("%q is refused: %v", written, err)
		} else if got, want := set.LimitsJSON(), parse(t, clean).LimitsJSON(); string(got) != string(want) {
			t.Errorf("%q is %s, want %s", written, got, want)
		}
	}
}

func TestInvalidYAMLIsRefusedWithItsLine(t *testing.T) {
	for entry, want := range map[string]string{
		"- {client: sk_live: b}":      "f:2:3: is not YAML: this { is not closed, or a comma or quotes are missing",
		"- client: %sk_live":          "f:2:11: is not YAML: text that starts with this character must be in quotes",
		"- client:\n  sk_live\n":      "f:3:3: is not YAML: a colon and a space are missing",
		"- client: a\n- client: \x01": "f:3:1: is not YAML: control characters",
	} {
		_, err := Parse("f", []byte("blocked:\n"+entry+"\n"))
		checkRefused(t, err, want)
	}
}

func TestFinalLineBreakOfAKeyGetsAWarning(t *testing.T) {
	for header, want := range map[string]bool{"|": true, ">": true, "|+": true, "|-": false, ">-": false} {
		set, err := Parse("rules.yaml", []byte("tiers: {t: []}\nblocked:\n- client: "+header+"\n    bob\n"))
		if err != nil {
			t.Fatal(err)
		}
		warnings := fmt.Sprint(set.SyntaxWarnings())
		if strings.Contains(warnings, "ends with a line break") != want {
			t.Errorf("with %s, the warnings are %s", header, warnings)
		}
	}
}
