package node

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

// reportedAfter is how long regions take at most to report a disagreement.
const reportedAfter = 9 * time.Second

func disagreementsAt(t *testing.T, n *Node) string {
	var texts []string
	for _, p := range n.Status(t.Context()).Problems {
		if strings.HasPrefix(p.Text, "Regions disagree") {
			texts = append(texts, p.Text)
		}
	}
	return strings.Join(texts, "\n")
}

// applyWith applies the usual rules of two regions, except that the named entity has one rule with these fields.
func (p *planet) applyWith(n *Node, name rules.EntityName, fields string) {
	p.t.Helper()
	body := []byte(`{"rules":[{"name":"quota",` + fields + `}]}`)
	changes := map[rules.EntityName][]byte{}
	if name.Kind != rules.ClientEntity {
		changes[name] = body
	}
	set, err := p.rules(2).With(changes)
	if err == nil {
		err = putRules(n, set)
	}
	if err == nil && name.Kind == rules.ClientEntity {
		n.ExpectCredentials()
		_, err = n.PutClient(name.Name, body, live.Precondition{})
	}
	if err != nil {
		p.t.Fatal(err)
	}
}

func TestStatusSaysWhenRegionsDisagree(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	const (
		log     = `"scope":"global","algorithm":"sliding_window_log",`
		usual   = "600 per 1h (sliding_window_log)"
		missing = "no such rule with scope: global"
	)
	tier, client := tierOf("default"), rules.EntityName{Kind: rules.ClientEntity, Name: "acme"}
	bubble.Test(t, func(t *testing.T) {
		p := newPlanet(t)
		a, b := p.start(0, p.rules(2)), p.start(1, p.rules(2))
		defer stop(t, append(a, b...)...)
		shown := map[rules.EntityName]string{tier: tier.Name, client: keyname.Hide(client.Name)}
		for _, test := range []struct {
			of               rules.EntityName
			fields, inA, inB string
		}{
			{tier, log + `"limit":500,"window":"1h"`, "500 per 1h (sliding_window_log)", usual},
			{tier, log + `"limit":600,"window":"1m"`, "600 per 1m (sliding_window_log)", usual},
			{tier, `"scope":"global","algorithm":"token_bucket","limit":600,"window":"1h","burst":50`, "600 per 1h (token_bucket, burst 50)", usual},
			{tier, `"algorithm":"sliding_window_log","limit":600,"window":"1h"`, missing, usual},
			{client, `"scope":"global","algorithm":"fixed_window","limit":90,"window":"month"`, "90 per month (fixed_window)", missing},
		} {
			p.applyWith(a[0], test.of, test.fields)
			time.Sleep(reportedAfter)
			about := fmt.Sprintf(`Regions disagree about the rule "quota" of %s %q: `, test.of.Kind, shown[test.of])
			if got, want := disagreementsAt(t, a[1]), about+"r0 has "+test.inA+", but r1 has "+test.inB; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
			if got, want := disagreementsAt(t, b[1]), about+"r1 has "+test.inB+", but r0 has "+test.inA; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
			p.applyWith(b[0], test.of, test.fields)
			time.Sleep(2 * time.Second)
			if got := disagreementsAt(t, a[1]) + disagreementsAt(t, b[1]); got != "" {
				t.Errorf("after the repair: %s", got)
			}
			p.applyWith(b[0], tier, log+`"limit":600,"window":"1h"`)
		}
	})
}

// The regions never have the same rules here, because r1 is always two seconds behind.
func TestChangesThatSpreadAreNoDisagreement(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	fields := func(limit int) string {
		return fmt.Sprintf(`"scope":"global","algorithm":"sliding_window_log","limit":%d,"window":"1h"`, limit)
	}
	bubble.Test(t, func(t *testing.T) {
		p := newPlanet(t)
		a, b := p.start(0, p.rules(2)), p.start(1, p.rules(2))
		defer stop(t, append(a, b...)...)
		for i := range 8 {
			p.applyWith(a[0], tierOf("default"), fields(700+i))
			time.Sleep(2 * time.Second)
			if got := disagreementsAt(t, a[1]) + disagreementsAt(t, b[1]); got != "" {
				t.Fatalf("change %d: %s", i, got)
			}
			p.applyWith(b[0], tierOf("default"), fields(700+i))
		}
	})
}

func TestADisagreementRevealsNoSecretKey(t *testing.T) {
	t.Parallel()
	const rule = `"rules":[{"name":"quota","scope":"global","algorithm":"fixed_window","limit":90,"window":"day"}]`
	bubble.Test(t, func(t *testing.T) {
		p := newPlanet(t)
		hashed := func(c *Config) {
			c.Names = rules.HashedNames
			c.Secrets = [][]byte{[]byte("the first secret of all the regions")}
		}
		set, err := p.rules(2).With(map[rules.EntityName][]byte{
			{Kind: rules.ClientEntity, Name: "sk_marked"}:   []byte(`{"secret":true,` + rule + `}`),
			{Kind: rules.ClientEntity, Name: "sk_unmarked"}: []byte(`{` + rule + `}`),
		})
		if err != nil {
			t.Fatal(err)
		}
		a, b := p.start(0, set, hashed), p.start(1, p.rules(2), hashed)
		defer stop(t, append(a, b...)...)
		time.Sleep(reportedAfter)
		if got := disagreementsAt(t, a[0]); !strings.Contains(got, `client "~`) || !strings.Contains(got, "sk_unmarked") || strings.Contains(got, "sk_marked") {
			t.Errorf("the region with the clients reports %s", got)
		}
		if got := disagreementsAt(t, b[0]); !strings.Contains(got, `client "~`) || !strings.Contains(got, "of a client:") {
			t.Errorf("the other region reports %s", got)
		}
		if all, _ := json.Marshal(b[0].Status(t.Context())); strings.Contains(string(all), "marked") {
			t.Errorf("the other region knows a key: %s", all)
		}
	})
}
