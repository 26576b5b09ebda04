package client_test

import (
	"testing"
	"testing/synctest"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// cluster is three nodes, of which the third owns every counter. Each of them notes who
// was asked.
func cluster(t *testing.T, allowed func() bool) (n *nodes, at map[string]*counters) {
	n, at = newNodes(t), map[string]*counters{}
	for i, name := range []string{"a", "b", "owner"} {
		c := perMinute(t, 1e9)
		c.number = uint32(i + 1)
		c.amend = func(v *limit.Verdict) {
			if v.Allowed = allowed(); v.Allowed && name != "owner" {
				v.Owner = 3
			}
		}
		at[name] = c
		n.start(name, c)
	}
	return n, at
}

func check(t *testing.T, c *client.Client, times int) {
	t.Helper()
	for range times {
		if _, err := c.Check(t.Context(), key(1)); err != nil {
			t.Fatal(err)
		}
	}
}

func elsewhere(at map[string]*counters) int { return at["a"].times("key-1") + at["b"].times("key-1") }

// A client that was told which node decides for a key asks that one, until it is gone or
// refuses.
func TestKeysGoHome(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		allowed := true
		n, at := cluster(t, func() bool { return allowed })
		c := n.client("a", "b", "owner")
		synctest.Wait() // all are connected
		check(t, c, 100)
		if away := elsewhere(at); away > 1 {
			t.Errorf("%d of 100 checks went to a node that has to ask another", away)
		}
		before := elsewhere(at)
		n.stop("owner")
		check(t, c, 10)
		if away := elsewhere(at) - before; away != 10 {
			t.Errorf("of 10 checks without the owner the others had %d", away)
		}
	})
}

func TestDenialsAreSpread(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		allowed := true
		n, at := cluster(t, func() bool { return allowed })
		c := n.client("a", "b", "owner")
		synctest.Wait()
		check(t, c, 10)
		before := elsewhere(at)
		allowed = false
		check(t, c, 100)
		if away := elsewhere(at) - before; away < 30 {
			t.Errorf("of 100 checks that are denied only %d went to nodes that could spare the owner", away)
		}
	})
}

// A node may have no number, and a client may know other nodes than
// the one that decides.
func TestHomesThatNobodyKnows(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n, at := cluster(t, func() bool { return true })
		c := n.client("a", "b")
		synctest.Wait()
		check(t, c, 100)
		if a, b := at["a"].times("key-1"), at["b"].times("key-1"); a+b != 100 || a < 20 || b < 20 {
			t.Errorf("a had %d, b %d", a, b)
		}
	})
}

// A node that hangs is up for all that its clients can see.
func TestHomeThatHangsIsLeft(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n, at := cluster(t, func() bool { return true })
		c := n.client("a", "b", "owner")
		synctest.Wait()
		check(t, c, 10)
		before, wakes := elsewhere(at), make(chan struct{})
		defer close(wakes)
		at["owner"].before = func(limit.Request) error { <-wakes; return nil }
		for range 30 {
			_, _ = c.Check(t.Context(), key(1))
		}
		if away := elsewhere(at) - before; away == 0 {
			t.Error("all of 30 checks waited for it in vain")
		}
	})
}

// Two addresses may have had the same node, one after the other.
func TestHomeThatHasMoved(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n, at := cluster(t, func() bool { return true })
		old := perMinute(t, 1e9)
		old.number = 3
		n.start("old", old)
		c := n.client("old", "a", "b", "owner")
		synctest.Wait()
		n.stop("old")
		check(t, c, 100)
		if away := elsewhere(at); away > 1 {
			t.Errorf("%d of 100 checks went to a node that has to ask another", away)
		}
	})
}

// Each key's first check shows its owner, also if that check happens to reach the owner.
func TestOneCheckTeachesTheOwner(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n, at := cluster(t, func() bool { return true })
		c := n.client("a", "b", "owner")
		synctest.Wait()
		for i := range 50 {
			req := key(i)
			req.Peek = true
			checkOnce(t, c, req)
			before := at["owner"].times(req.Key)
			checkOnce(t, c, key(i))
			if at["owner"].times(req.Key) == before {
				t.Fatalf("the second check of %s did not go to the owner", req.Key)
			}
		}
	})
}

func checkOnce(t *testing.T, c *client.Client, req limit.Request) {
	t.Helper()
	if _, err := c.Check(t.Context(), req); err != nil {
		t.Fatal(err)
	}
}
