package admin

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/advice/explain"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
)

func TestAnExplanationFindsNetworksAndAccounts(t *testing.T) {
	const file = `
tiers: {pro: []}
clients: {192.0.2.0/24: {tier: pro}}
blocked: [{ip: 192.0.2.0/24}, {account: acme}]`
	h := startWith(t, file, node.Config{}).handler(Config{})
	for asked, want := range map[string][]string{ // the tier and the ban
		`{"key":"ip:192.0.2.7"}`:            {"pro", "ip=192.0.2.0/24"},
		`{"key":"192.0.2.7"}`:               {"pro", "ip=192.0.2.0/24"},
		`{"attributes":{"account":"acme"}}`: {rules.DefaultTier, "account=acme"},
	} {
		x := postOK[explain.Explanation](t, h, ExplainPath, asked)
		if len(x.Rules) != 1 || !slices.Equal([]string{x.Tier, x.Rules[0].Name}, want) {
			t.Errorf("%s: got %+v, want %q", asked, x, want)
		}
	}
}

func TestAnExplanationNamesOnlyTheKeyThatWasAsked(t *testing.T) {
	const file = `clients: {sk_1: {secret: true, rules: [{name: own, unlimited: true}]}}
tiers: {}`
	for _, cfg := range []node.Config{{}, hashing()} {
		n := startWith(t, file, cfg)
		for _, key := range []string{"sk_1", n.Rules().EntryOf("sk_1").Name} {
			x := postOK[explain.Explanation](t, n.handler(Config{}), ExplainPath, fmt.Sprintf(`{"key":%q}`, key))
			if x.Client != key || len(x.Rules) != 1 || x.Rules[0].Of != "client/"+key {
				t.Errorf("%s: got %+v", key, x)
			}
		}
	}
}

func TestInvalidRequestsForAnExplanation(t *testing.T) {
	h := startWith(t, testRules+"domains: {edge: {descriptors: [{key: a}]}}", node.Config{}).handler(Config{})
	for asked, field := range map[string]string{
		`{}`: "key", `{"kye":"a"}`: "body", `{"key":"a","tier":"gold"}`: "tier", `{"key":"a","ip":"x"}`: "ip",
		`{"domain":"other","descriptors":["a=b"]}`: "domain", `{"descriptors":["a=b"]}`: "domain",
		`{"domain":"edge"}`: "descriptors", `{"domain":"edge","descriptors":[""]}`: "descriptors",
	} {
		w := call(h, "POST", ExplainPath, asked, asJSON)
		if w.Code != 400 || !strings.Contains(w.Body.String(), `"field":"`+field) {
			t.Errorf("%s: %d %s", asked, w.Code, w.Body)
		}
	}
}
