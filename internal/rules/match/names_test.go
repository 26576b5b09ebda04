package match_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

var namingKey = [16]byte{1, 2, 3}

// With hashed names a request has the limits that it would have under its own key, and their
// counters those of a client that is called by the hash. With both, it has the counters of both.
func TestHashedNames(t *testing.T) {
	longtest.Checks(t, 20)
	var asked model
	asked.ask()
	rapid.Check(t, func(t *rapid.T) {
		m := drawModel(t, asked)
		plain := m.parse(t)
		hashed, both := plain.HashingNames(customer.NewNamer(HashedNames, namingKey)), plain.HashingNames(customer.NewNamer(BothNames, namingKey))
		renamed := *m
		renamed.clients, renamed.tierOf = map[string][]modelRule{}, map[string]string{}
		for id, rules := range m.clients {
			name := hashed.Keys().Namer.Name(&limit.Request{Key: id, Secret: true})
			renamed.clients[name], renamed.tierOf[name] = rules, m.tierOf[id]
		}
		byHash := renamed.parse(t)
		for range 8 {
			req := drawRequest(t)
			req.Claimed = rapid.Bool().Draw(t, "claimed")
			named := req
			req.Secret = true
			named.Key = hashed.Keys().Namer.Name(&req)
			a, b := matchAll(t, plain, req), matchAll(t, byHash, named)
			sameWinners(t, matchAll(t, hashed, req), b)
			sameWinners(t, matchAll(t, byHash.HashingNames(hashed.Keys().Namer), req), b) // the entry itself has the hash
			want := a
			for i, w := range b {
				if !bytes.Equal(w.Counter, a[i].Counter) {
					want = append(want, w)
				}
			}
			sameWinners(t, matchAll(t, both, req), want)
			req.Secret = false
			sameWinners(t, matchAll(t, both, req), a)
			sameWinners(t, matchAll(t, hashed, req), a)
		}
	})
}

func sameWinners(t failer, got, want []Winner) {
	t.Helper()
	if len(got) != len(want) {
		t.Fatalf("has the limits %s, want %s", ruleNames(got), ruleNames(want))
	}
	for i, w := range got {
		if ruleName(w) != ruleName(want[i]) || w.Missing != want[i].Missing || !bytes.Equal(w.Counter, want[i].Counter) {
			t.Fatalf("limit %d is %s of %q, want %s of %q", i, ruleName(w), w.Counter, ruleName(want[i]), want[i].Counter)
		}
	}
}

func TestNamer(t *testing.T) {
	n, other := customer.NewNamer(HashedNames, namingKey), customer.NewNamer(HashedNames, [16]byte{1, 2, 4})
	secret := limit.Request{Key: "sk_live_1", Secret: true}
	name := n.Name(&secret)
	if !strings.HasPrefix(name, HashedPrefix) || len(name) != 23 || strings.Contains(name, "live") || name != n.Name(&secret) || name == other.Name(&secret) {
		t.Errorf("%q and %q", name, other.Name(&secret))
	}
	if other.SetKey([16]byte{1, 2, 4}) || !other.SetKey(namingKey) || other.Name(&secret) != name {
		t.Error("the key was not taken")
	}
	input, refused := errors.AsType[*limit.InputError](n.Check(&limit.Request{Key: name}))
	if !refused || input.Field != "key" {
		t.Error("a client can take the name of another")
	}
	if err := errors.Join(n.Check(&limit.Request{Key: name, Secret: true}), n.Check(&secret), (*Namer)(nil).Check(&limit.Request{Key: name})); err != nil {
		t.Error(err)
	}
}

func TestParseNames(t *testing.T) {
	for _, n := range []Names{PlainNames, BothNames, HashedNames} {
		if got, err := customer.ParseNames(" " + strings.ToUpper(n.String())); got != n || err != nil {
			t.Errorf("%v: %v, %v", n, got, err)
		}
	}
	if _, err := customer.ParseNames("hash"); err == nil {
		t.Error("hash is taken")
	}
}
