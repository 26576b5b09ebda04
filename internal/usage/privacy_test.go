package usage_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/customer/privacy"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage"
	"github.com/ringlimit/ringlimit/limit"
)

// counterOf returns the name of a request's first counter, with its key as it is.
func (w *world) counterOf(req limit.Request) []byte {
	var m match.Matches
	w.must(w.set.Match(&req, &m))
	return m.Winners[0].Counter
}

func TestHowCountersAreListed(t *testing.T) {
	const file = `
tiers:
  default: [{name: r, by: [%s], algorithm: fixed_window, limit: 5, window: day}]
clients:
  own: {rules: [{name: r, by: [client], algorithm: fixed_window, limit: 5, window: day}]}
  own-by-ip: {rules: [{name: r, by: [ip], algorithm: fixed_window, limit: 5, window: day}]}
`
	hidden := func(names rules.Names) privacy.Policy { return privacy.Policy{Names: names, Hide: strings.ToUpper} }
	for _, c := range []struct {
		privacy privacy.Policy
		by, key string
		text    string
		subject status.Subject
	}{
		{privacy.Policy{}, "client", "alice", "alice", key("alice")},
		{privacy.Policy{}, "client", "own", "own", key("own")},
		{privacy.Policy{}, "ip", "own-by-ip", "own-by-ip, 192.0.2.1", key("own-by-ip")},
		{privacy.Policy{}, "ip", "alice", "192.0.2.1", address("192.0.2.1")},
		{privacy.Policy{}, "attribute model", "alice", "large", status.Subject{}},
		{privacy.Policy{}, "client", "192.0.2.1", "192.0.2.1", key("192.0.2.1")},
		{privacy.Policy{}, "client", "ip:nowhere", "ip:nowhere", key("ip:nowhere")},
		{hidden(rules.PlainNames), "client", "alice", "ALICE", key("")}, // a lookup could not find the key by this text
		{hidden(rules.PlainNames), "account", "alice", "ACME", account("acme")},
		{hidden(rules.BothNames), "client", "alice", "ALICE", key("ALICE")},
		{hidden(rules.HashedNames), "client", "alice", "alice", key("alice")}, // the counter of a secret key has its hash
	} {
		w := newWorld(t, rules.PlainNames, fmt.Sprintf(file, c.by))
		req := limit.Request{Key: c.key, IP: netip.MustParseAddr("192.0.2.1"), Attributes: map[string]string{"account": "acme", "model": "large"}}
		if text, subject := c.privacy.ListedAs(w.counterOf(req)); text != c.text || subject != c.subject {
			t.Errorf("%+v: got %q and %v", c, text, subject)
		}
	}
}

func TestPreflightsAreListedApart(t *testing.T) {
	w := newWorld(t, rules.PlainNames, dailyLimit)
	counter := w.counterOf(limit.Request{Key: "alice", Preflight: true})
	var policy privacy.Policy
	if text, subject := policy.ListedAs(counter); text != "alice (CORS preflights)" || subject != key("alice") {
		t.Errorf("got %q and %v", text, subject)
	}
}

func TestAnAddressIsListedEvenIfKeysAreHidden(t *testing.T) {
	var policy privacy.Policy
	if got := policy.ListedKey("ip:192.0.2.1", "hidden"); got != address("192.0.2.1") {
		t.Errorf("got %v", got)
	}
}

func TestHowAResetNamesItsClientInTheLog(t *testing.T) {
	namer := customer.NewNamer(rules.HashedNames, hashKey)
	hash := namer.Hash("alice")
	for _, c := range []struct {
		names      rules.Names
		logClients bool
		req        limit.Request
		want       string
	}{
		{rules.PlainNames, false, limit.Request{Key: "alice"}, ""},
		{rules.PlainNames, true, limit.Request{Key: "alice"}, "client=alice "},
		{rules.PlainNames, true, limit.Request{Key: "alice", Secret: true}, "client=" + keyname.Hide("alice") + " "},
		{rules.PlainNames, false, limit.Request{Key: hash}, ""}, // nothing is hashed, so this is a key
		{rules.PlainNames, false, limit.ForAccount("acme"), "account=acme "},
		{rules.HashedNames, false, limit.Request{Key: "alice"}, "client=" + hash + " "},
		{rules.HashedNames, true, limit.Request{Key: hash, Secret: true}, "client=" + namer.Hash(hash) + " "},
	} {
		w := newWorld(t, c.names, "tiers: {default: [{name: r, by: [account], algorithm: fixed_window, limit: 5, window: day}]}")
		cluster := w.joinCluster()
		w.changeView(func(cfg *usage.Config) { cfg.Privacy.LogClients = c.logClients })
		c.req.Attributes = limit.ForAccount("acme").Attributes
		_, err := w.Reset(t.Context(), c.req, "r")
		w.must(err)
		expect(t, fmt.Sprintf("%+v", c), takeLines(&cluster.log), `msg="a client was reset" `+c.want+"rules=[default/r]")
	}
}
