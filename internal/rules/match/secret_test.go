package match_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/advice/explain"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

const secretClients = `
tiers:
  default: [{name: all, algorithm: token_bucket, limit: 10, window: 60s}]
  gold: []
clients:
  sk_live_1: {secret: true, tier: gold, rules: [{name: own, algorithm: token_bucket, limit: 99, window: 60s}]}
  sk_live_2: {secret: true, tier: gold}
  cust_42: {rules: [{name: own, algorithm: token_bucket, limit: 42, window: 60s}]}
`

// The entry of a client whose key is a secret applies to it, and does not show the key.
func TestSecretClients(t *testing.T) {
	file := parse(t, secretClients)
	s := file.HashingNames(customer.NewNamer(HashedNames, namingKey)).IgnoringPathCase()
	for key, want := range map[string]int64{"sk_live_1": 99, "cust_42": 42, "sk_live_3": 10} {
		if w := match(t, s, limit.Request{Key: key, Secret: true}); w.Rule.Limit != want {
			t.Errorf("%s: a limit of %d, want %d", key, w.Rule.Limit, want)
		}
	}
	x, err := explain.Request(s, &limit.Request{Key: "sk_live_2", Secret: true})
	if err != nil || x.Tier != "gold" || x.Client != s.Keys().Namer.Hash("sk_live_2") {
		t.Errorf("explained as %+v, %v", x, err)
	}
	if all := string(s.LimitsJSON()); strings.Contains(all, "sk_live") || strings.Contains(all, "secret") || !strings.Contains(all, "cust_42") {
		t.Errorf("who reads the rules sees %s", all)
	}
}

// What is wrong with the entry of such a client is told without its key, since it may be logged.
func TestProblemsHideSecretKeys(t *testing.T) {
	for _, bad := range []string{
		"{secret: true, tier: gone}", "{secret: true}", "{secret: true, rules: [{name: a}]}", "{secret: true, order: 1}",
	} {
		_, err := Parse("f", []byte("tiers: {free: []}\nclients:\n  sk_live_1: "+bad))
		if err == nil || strings.Contains(err.Error(), "sk_live") || !strings.Contains(err.Error(), "f:3:") {
			t.Errorf("%s: %v", bad, err)
		}
	}
	s := parse(t, "tiers: {free: []}\nclients: {sk_live_1: {secret: true, tier: free, rules: [{name: a, algorithm: sliding_window_counter, limit: 1, window: 1s}]}, sk_live_2: {secret: true, tier: free}}")
	if w := strings.Join(s.Warnings(), "\n"); strings.Contains(w, "sk_live") || strings.Count(w, schema.HiddenKey) != 2 {
		t.Errorf("warnings are %s", w)
	}
	for _, id := range []string{"192.0.2.0/24", "ip:2001:db8::1"} {
		if _, err := Parse("f", []byte("tiers: {free: []}\nclients: {'"+id+"': {secret: true, tier: free}}")); err == nil || !strings.Contains(err.Error(), "is an IP address") {
			t.Errorf("%s is a secret: %v", id, err)
		}
	}
}

// An entry that all can read does not take the place of one that is meant for a secret key.
func TestHashedEntryComesFirst(t *testing.T) {
	s := parse(t, secretClients).HashingNames(customer.NewNamer(HashedNames, namingKey))
	s, err := s.With(map[EntityName][]byte{{Kind: ClientEntity, Name: "sk_live_1"}: []byte(`{"rules":[{"name":"old","algorithm":"token_bucket","limit":5,"window":"60s"}]}`)})
	if err != nil {
		t.Fatal(err)
	}
	if at := s.EntryOf("sk_live_1"); at.Name != s.Keys().Namer.Hash("sk_live_1") {
		t.Errorf("the entry that applies is taken to be %s", at)
	}
	for secret, want := range map[bool]int64{true: 99, false: 5} {
		if w := match(t, s, limit.Request{Key: "sk_live_1", Secret: secret}); w.Rule.Limit != want {
			t.Errorf("secret %v: a limit of %d, want %d", secret, w.Rule.Limit, want)
		}
	}
}

// A client's entry is found by its key, wherever it is kept, and stays there.
func TestPlaceClient(t *testing.T) {
	hashing := parse(t, secretClients).HashingNames(customer.NewNamer(BothNames, namingKey))
	one, three := hashing.Keys().Namer.Hash("sk_live_1"), hashing.Keys().Namer.Hash("sk_live_3")
	const secret, open = `{"secret":true,"tier":"gold"}`, `{"tier":"gold"}`
	for _, tt := range []struct{ key, body, name string }{
		{"sk_live_3", secret, three},
		{"sk_live_3", open, "sk_live_3"},
		{"sk_live_1", secret, one},
		{"sk_live_1", open, one},
		{one, open, one},
		{"cust_42", open, "cust_42"},
	} {
		name, body, err := hashing.PlaceClient(tt.key, []byte(tt.body))
		if err != nil || name.Name != tt.name || string(body) != `{"tier":"gold","rules":[]}` {
			t.Errorf("%s of %s is kept as %s of %s, %v; want it under %s", tt.body, tt.key, body, name, err, tt.name)
		}
	}
	plain := parse(t, secretClients)
	if name, _, err := plain.PlaceClient("sk_live_3", []byte(secret)); err != nil || name.Name != keyname.Hide("sk_live_3") {
		t.Errorf("without a naming key, the entry is kept as %s, %v", name, err)
	}
	for _, s := range []*Set{hashing, plain} {
		const key = "cust_42"
		_, _, err := s.PlaceClient(key, []byte(secret))
		if bad, refused := errors.AsType[*Error](err); !refused || bad.Problems[0].Field != "secret" {
			t.Errorf("%s is taken for a secret: %v", key, err)
		}
	}
	if name, body, err := hashing.PlaceClient("sk_live_1", []byte(`{"secret":true}`)); name.Name != one || string(body) != `{"secret":true}` || err != nil {
		t.Errorf("a bad body is %s of %s, %v", body, name, err)
	}
}
