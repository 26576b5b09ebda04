package metrics

import (
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/membership"
)

func TestZonesCountServingOwners(t *testing.T) {
	members := []membership.Member{
		{Zone: "forwarder", State: membership.Serving},
		{Zone: "a", State: membership.Draining, Owner: true},
	}
	for _, zone := range []string{"a", "a", "", "b\xff"} {
		members = append(members, membership.Member{Zone: zone, State: membership.Serving, Owner: true})
	}
	const want = `
# HELP ringlimit_zone_members Members in each zone that are serving and that own counters, according to this node. The label is empty for members without a zone.
# TYPE ringlimit_zone_members gauge
ringlimit_zone_members{member_zone=""} 1
ringlimit_zone_members{member_zone="a"} 2
ringlimit_zone_members{member_zone="b?"} 1
`
	err := testutil.GatherAndCompare(meter.NewRegistry(zoneMembers(func() []membership.Member { return members })), strings.NewReader(want))
	if err != nil {
		t.Error(err)
	}
}
