package joining

import (
	"testing"

	"github.com/ringlimit/ringlimit/membership"
)

// at7703 returns a member that has the ports which the node under test wants.
func at7703(state membership.State) membership.Member {
	m := waiting("first")
	m.Gossip, m.State = own, state
	return m
}

// onFreePorts returns another second process on the host of the node under test, whose own boot is 2.
func onFreePorts(boot membership.BootID, state membership.State) membership.Member {
	m := waiting("sibling")
	m.Gossip, m.HomePort, m.Boot, m.State = "10.0.0.1:40000", 7703, boot, state
	return m
}

func TestWhenASecondProcessIsASpare(t *testing.T) {
	beside := func(others ...membership.Member) change {
		return all(func(w *world) { w.self.HomePort = 7703 }, members(others...))
	}
	service, draining, remote := at7703(membership.Serving), at7703(membership.Draining), serving("remote")
	remote.Gossip = first
	worker := at7703(membership.Serving)
	worker.Owner = false
	neighbor := serving("neighbor")
	neighbor.Gossip = "10.0.0.1:7713"
	tell(t, map[string]story{
		"a job":                         {given: beside(service), states: "0s serving", roles: "none"},
		"a job in an elastic cluster":   {settings: elastic, given: beside(service), roles: "none"},
		"the first process drains":      {given: beside(service, remote), then: at{20: members(draining, remote)}, roles: "20s serve"},
		"the first process crashes":     {given: beside(service), then: at{20: members()}, roles: "20s serve"},
		"another host drains":           {given: beside(service, remote), then: at{20: members(service)}, roles: "none"},
		"the first process still joins": {given: beside(at7703(membership.Joining), remote), roles: "none"},
		"a forwarder has the ports":     {given: beside(worker), roles: "0s serve"},
		"a node with other ports":       {given: beside(neighbor), roles: "0s serve"},
		"an earlier spare":              {given: beside(onFreePorts(1, membership.Joining), remote), roles: "none"},
		"a later spare":                 {given: beside(onFreePorts(3, membership.Joining), remote), roles: "0s serve"},
		"a later process that serves":   {given: beside(onFreePorts(3, membership.Serving)), roles: "none"},
		"it has met nobody":             {settings: Settings{Expect: 1}, given: beside(), roles: "none"},
		"it makes no quorum":            {settings: Settings{Expect: 2}, given: beside(at7703(membership.Joining)), roles: "none"},
		"nor does another": {
			settings: Settings{Expect: 2}, given: members(onFreePorts(3, membership.Joining)),
			roles: "none", reason: "1 of 2 are here",
		},
	})
}
