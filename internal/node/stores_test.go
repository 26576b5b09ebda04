package node

import (
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/author"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
	"github.com/ringlimit/ringlimit/status"
)

// storeRequest returns what a store sends for a library that allows two requests.
func storeRequest(label, client string) limit.Request {
	return limit.Request{Key: label + ":" + client, Client: client, Secret: true, Limit: &limit.CallerLimit{
		Name: "store-3600000ms", Label: label, Algorithm: limit.FixedWindow, Starts: limit.StartsFirstRequest,
		Window: time.Hour, Limit: limit.MaxLimit, NominalLimit: 2,
	}}
}

func findCustomer(t *testing.T, n *Node, name, state string) status.Lookup {
	t.Helper()
	found, err := n.FindCustomer(t.Context(), status.Subject{Name: name}, limit.Request{})
	if err != nil || found.State != state {
		t.Fatalf("%s: got %+v, %v; want %s", name, found, err, state)
	}
	return found
}

func TestOperatorsSeeTheClientOfAStore(t *testing.T) {
	t.Parallel()
	for _, names := range []rules.Names{rules.PlainNames, rules.BothNames, rules.HashedNames} {
		t.Run(names.String(), func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				s := newSite(t, "secret", 2, names, "tiers: {default: []}")
				defer s.stop()
				for sent, typed := range map[string]string{"frank": "frank", "::ffff:192.0.2.1": "192.0.2.1"} {
					lockOut(t, s.nodes[0], sent)
					expectLockedOut(t, s.nodes[1], typed)
				}
				cluster := s.nodes[1].Status(t.Context())
				i := slices.IndexFunc(cluster.Rules, func(r status.Rule) bool { return r.Rule == "(caller)/login" })
				if i < 0 || cluster.Rules[i].Allowed != 4 || cluster.Rules[i].Denied != 4 || cluster.Rules[i].RefusedClients != 2 {
					t.Errorf("the rules are %+v", cluster.Rules)
				}
			})
		})
	}
}

// lockOut sends one request to a general limiter and four to that for logins, two of them in a batch.
func lockOut(t *testing.T, n *Node, client string) {
	t.Helper()
	login := storeRequest("login", client)
	for _, req := range []limit.Request{storeRequest("api", client), login, login} {
		check(t, n, req)
	}
	n.CheckAll(t.Context(), []limit.Request{login, login}, func(_ int, v *limit.Verdict, err error) {
		if err != nil || !v.Allowed {
			t.Errorf("the store got %+v, %v", v, err)
		}
	})
}

// expectLockedOut finds the client of lockOut in a lookup and in the export, and resets its logins.
func expectLockedOut(t *testing.T, n *Node, client string) {
	t.Helper()
	found := findCustomer(t, n, client, status.CustomerDenied)
	if len(found.Limits) != 2 || len(found.Also) > 0 || len(found.Denials) != 1 || found.Denials[0].Count != 2 || !found.CanReset {
		t.Fatalf("got %+v", found)
	}
	login := found.Limits[1]
	if login.Name != "login" || login.Limit != 2 || login.Used+login.Over != 4 {
		t.Errorf("got %+v", login)
	}
	findCustomer(t, n, found.Denials[0].Client, status.CustomerDenied)

	var blocked []status.Counter
	err := n.ListUsage(t.Context(), n.ListCounters, status.CounterFilter{Blocked: true}, func(counters []status.Counter, _ float64) error {
		blocked = append(blocked, counters...)
		return nil
	})
	isOwn := func(c status.Counter) bool { return c.Client == found.Denials[0].Client && c.Used == 4 }
	isOtherLimit := func(c status.Counter) bool { return c.Rule != "login" || c.Limit != 2 }
	if err != nil || !slices.ContainsFunc(blocked, isOwn) || slices.ContainsFunc(blocked, isOtherLimit) {
		t.Errorf("the export has %+v, %v", blocked, err)
	}

	if _, err := n.ResetCustomer(author.With(t.Context(), "ann"), *login.Reset); err != nil {
		t.Fatal(err)
	}
	isOwnReset := func(c status.Change) bool { return slices.Contains(c.Subjects, found.Denials[0].Subject) }
	if changes := n.Status(t.Context()).Resets; !slices.ContainsFunc(changes, isOwnReset) {
		t.Errorf("the history has %+v", changes)
	}
	if api := findCustomer(t, n, client, status.CustomerAllowed).Limits[0]; api.Name != "api" || api.Used != 1 {
		t.Errorf("after the reset of login, got %+v", api)
	}
}

func TestAStoresCustomersAreFoundAfterAHandoff(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newSite(t, "secret", 2, rules.HashedNames, "tiers: {default: []}")
		defer s.stop()
		clients := []string{"a", "b", "c", "d", "e", "f", "g", "h"}
		for _, client := range clients {
			lockOut(t, s.nodes[0], client)
		}
		if err := s.nodes[1].Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, client := range clients {
			expectLockedOut(t, s.nodes[0], client)
		}
	})
}

func TestListsApplyToTheClientOfAStore(t *testing.T) {
	t.Parallel()
	const lists = `
tiers: {default: []}
blocked: [{client: frank}, {ip: 203.0.113.0/24}, {ip: "2001:db8::/48"}, {client: "login:gina"}]
exempt: [{client: monitor}, {ip: 10.0.0.0/8}]
`
	bubble.Test(t, func(t *testing.T) {
		s := newSite(t, "secret", 1, rules.HashedNames, lists)
		defer s.stop()
		n := s.nodes[0]
		for _, client := range []string{"frank", "gina", "203.0.113.9", "::ffff:203.0.113.9", "2001:db8:0:100::/56"} {
			if v := check(t, n, storeRequest("login", client)); v.Reason != limit.Blocked {
				t.Errorf("%s is not blocked: %+v", client, v)
			}
		}
		for client, isExempt := range map[string]bool{"monitor": true, "10.1.2.3": false, "alice": false} {
			if v := check(t, n, storeRequest("login", client)); !v.Allowed || (v.Rule == nil) != isExempt {
				t.Errorf("%s: got %+v", client, v)
			}
		}
	})
}
