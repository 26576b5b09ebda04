package node

import (
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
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

	if _, err := n.ResetCustomer(t.Context(), *login.Reset, "ann"); err != nil {
		t.Fatal(err)
	}
	subject := found.Denials[0].Subject
	subject.Name = n.hiding.Logged(subject.Name)
	isOwnReset := func(c status.Change) bool { return slices.Contains(c.Subjects, subject) }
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

func TestAStoresClientIsFoundAfterARestart(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newSite(t, "secret", 1, rules.PlainNames, "tiers: {default: []}", inDirectories(t))
		defer s.stop()
		lockOut(t, s.nodes[0], "frank")
		s.stop()
		s.nodes[0] = start(t, s.config(0))
		found := findCustomer(t, s.nodes[0], "frank", status.CustomerDenied)
		if len(found.Limits) != 2 || found.Limits[1].Name != "login" {
			t.Fatalf("got %+v", found.Limits)
		}
		if _, err := s.nodes[0].ResetCustomer(t.Context(), *found.Limits[1].Reset, "ann"); err != nil {
			t.Fatal(err)
		}
		findCustomer(t, s.nodes[0], "frank", status.CustomerAllowed)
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

// storeCounter returns a store's request for frank under the given limit.
func storeCounter(cost int64, l limit.CallerLimit) limit.Request {
	return limit.Request{Key: "rl:frank", Client: "frank", Secret: true, Cost: cost, Limit: &l}
}

func TestSeveralCountersOfAStoreAppearAsOneLimit(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newSite(t, "secret", 1, rules.HashedNames, "tiers: {default: []}")
		defer s.stop()
		n := s.nodes[0]
		window := *storeRequest("short", "frank").Limit
		window.Name = "nestjs-throttler"
		log := limit.CallerLimit{Name: window.Name, Label: "short", Algorithm: limit.SlidingWindowLog, Limit: 256, Window: time.Hour}
		check(t, n, storeCounter(1, window))
		check(t, n, storeCounter(2, log)) // it still has a request from the window before

		found := findCustomer(t, n, "frank", status.CustomerDenied)
		if len(found.Limits) != 1 || found.Limits[0].Used != 2 || found.Limits[0].Limit != 2 {
			t.Errorf("got %+v", found.Limits)
		}
		expectAllowedOnce(t, n, "(caller)/short")
	})
}

func expectAllowedOnce(t *testing.T, n *Node, rule string) {
	t.Helper()
	all := n.Status(t.Context()).Rules
	if !slices.ContainsFunc(all, func(r status.Rule) bool { return r.Rule == rule && r.Allowed == 1 && r.Denied == 0 }) {
		t.Errorf("the rules are %+v", all)
	}
}

func TestAStoresTimerAppearsAsABlock(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newSite(t, "secret", 1, rules.HashedNames, "tiers: {default: []}")
		defer s.stop()
		const tokensPerMs = 6361
		check(t, s.nodes[0], storeCounter(60_000*tokensPerMs, limit.CallerLimit{
			Name: "rate-limiter-flexible-60s-block", Label: "login block", Algorithm: limit.TokenBucket,
			Limit: limit.MaxLimit, Window: limit.MaxLimit / tokensPerMs * time.Millisecond,
		}))
		block := findCustomer(t, s.nodes[0], "frank", status.CustomerDenied).Limits[0]
		if block.State != status.LimitBlocked || block.Used+block.Over != 1 || block.Limit != 1 || !block.CanReset {
			t.Errorf("got %+v", block)
		}
	})
}

func TestAStoresMovingWindowCountsNoPeeksAndOffersNoRaise(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newSite(t, "secret", 1, rules.HashedNames, "tiers: {default: []}")
		defer s.stop()
		n := s.nodes[0]
		req := storeCounter(1, limit.CallerLimit{Name: "limits", Label: "moving", Algorithm: limit.SlidingWindowLog, Limit: 1, Window: time.Hour})
		check(t, n, req)
		req.Peek = true
		check(t, n, req)
		expectAllowedOnce(t, n, "(caller)/moving")
		if l := findCustomer(t, n, "frank", status.CustomerDenied).Limits[0]; l.CanRaise {
			t.Errorf("got %+v", l)
		}
	})
}
