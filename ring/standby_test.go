package ring

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/membership"
)

func TestStandbyIsTheOwnerWithoutTheZone(t *testing.T) {
	params := Params{Partitions: 13, VirtualNodes: 4, Load: 1.25}
	rapid.Check(t, func(t *rapid.T) {
		var ids []membership.NodeID
		zones := map[membership.NodeID]string{}
		for i, zone := range rapid.SliceOfN(rapid.SampledFrom([]string{"", "a", "b", "c"}), 2, 6).Draw(t, "zones") {
			id := membership.NodeID(fmt.Sprint("n", i))
			ids = append(ids, id)
			zones[id] = zone
		}
		without := func(gone func(membership.NodeID) bool) *Ring {
			r, err := New(params, slices.DeleteFunc(slices.Clone(ids), gone))
			if err != nil {
				t.Fatal(err)
			}
			return r
		}
		zoneOf := func(id membership.NodeID) string { return zones[id] }
		plain := without(func(membership.NodeID) bool { return false })
		zoned := plain.WithZones(zoneOf)
		if zoned.Fingerprint() != plain.Fingerprint() || zoned.WithZones(zoneOf) != zoned {
			t.Fatal("zones have changed the fingerprint, or the same zones gave a new ring")
		}
		for p := range params.Partitions {
			owner := ids[plain.Owner(p)]
			rest := without(func(id membership.NodeID) bool { return id == owner || zones[id] != "" && zones[id] == zones[owner] })
			if len(rest.Nodes()) == 0 {
				rest = without(func(id membership.NodeID) bool { return id == owner })
			}
			standby := rest.Nodes()[rest.Owner(p)]
			if ids[zoned.Owner(p)] != owner || ids[zoned.Standby(p)] != standby {
				t.Fatalf("partition %d is at %s and %s, want %s and %s", p, ids[zoned.Owner(p)], ids[zoned.Standby(p)], owner, standby)
			}
		}
	})
}
