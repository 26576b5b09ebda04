package peerrpc

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/membership"
)

// A member that gossip has given up can be reached for another minute, and for ever
// once it is back.
func TestAddressesOfMembersThatAreGone(t *testing.T) {
	a := membership.Member{ID: "a", Boot: 1, Peer: "a:1"}
	b := membership.Member{ID: "b", Boot: 1, Peer: "b:1"}
	later := membership.Member{ID: "b", Boot: 2, Peer: "b:2"}
	var all addresses
	now := time.Now()
	for i, step := range []struct {
		after   time.Duration // the step before
		members []membership.Member
		b       membership.Member // found under its id; none: not found
	}{
		{0, []membership.Member{a}, membership.Member{}},
		{time.Second, []membership.Member{a, b}, b},
		{time.Second, []membership.Member{a}, b},
		{askable, []membership.Member{a}, b},
		{time.Second, []membership.Member{a, later}, later},
		{time.Second, []membership.Member{a}, later},
		{askable + time.Second, []membership.Member{a}, membership.Member{}},
	} {
		now = now.Add(step.after)
		all.update(step.members, now)
		all.expire(now)
		found, ok := all.find("b")
		if found != step.b || ok != (step.b.ID != "") {
			t.Errorf("step %d: found %+v, %v; want %+v", i, found, ok, step.b)
		}
		if want := len(step.members); len(all.members()) < want {
			t.Errorf("step %d: %d members are known of %d", i, len(all.members()), want)
		}
	}
}
