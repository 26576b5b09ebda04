package transfer

import (
	"fmt"
	"testing"

	"github.com/ringlimit/ringlimit/membership"
)

func TestGoneOwners(t *testing.T) {
	const second = 1000 * ms
	type event struct {
		at    int64 // in seconds
		id    membership.NodeID
		boot  membership.BootID
		state membership.State
	}
	for _, test := range []struct {
		name   string
		events []event
		want   string
	}{
		{"nobody is gone", nil, "[]"},
		{"two fail", []event{{195, "a", 1, Dead}, {200, "b", 1, Dead}}, "[a/1 b/1]"},
		{"the takeover waits for minutes", []event{{10, "a", 1, Dead}, {11, "b", 1, Dead}}, "[a/1 b/1]"},
		{"one failed minutes before", []event{{10, "a", 1, Dead}, {200, "b", 1, Dead}}, "[b/1]"},
		{"one left just before", []event{{198, "a", 1, membership.Draining}, {199, "a", 1, Dead}, {200, "b", 1, Dead}}, "[b/1]"},
		{"one stops while it leaves", []event{{198, "a", 1, membership.Draining}, {199, "a", 1, Dead}}, "[a/1]"},
		{"two restart at once", []event{{10, "c", 1, Dead}, {200, "a", 2, membership.Joining}, {200, "b", 2, membership.Joining}}, "[a/1 b/1]"},
		{"one restarts twice", []event{{199, "a", 2, membership.Joining}, {200, "a", 3, membership.Joining}}, "[a/1]"},
		{"one fails before it serves", []event{{199, "d", 1, membership.Joining}, {200, "d", 1, Dead}}, "[]"},
	} {
		var v view
		for _, id := range []membership.NodeID{"a", "b", "c"} {
			v.put(Record{ID: id, Boot: 1, State: membership.Serving, Owner: true}, 0)
		}
		for _, e := range test.events {
			v.put(Record{ID: e.id, Boot: e.boot, State: e.state, Owner: true}, e.at*second)
		}
		var gone []string
		for _, r := range v.goneOwners(200 * second) {
			gone = append(gone, fmt.Sprintf("%s/%d", r.ID, r.Boot))
		}
		if got := fmt.Sprint(gone); got != test.want {
			t.Errorf("%s: the gone owners are %s, want %s", test.name, got, test.want)
		}
	}
}
