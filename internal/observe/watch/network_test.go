package watch

import (
	"testing"

	"github.com/ringlimit/ringlimit/internal/status"
)

func TestNetworkProblems(t *testing.T) {
	first, second := []string{"n0"}, []string{"n1"}
	for want, reports := range map[string][2]status.Network{
		"warning: The link is broken between n0 and n1":         {{Relayed: second, NoUDP: second}, {Unreachable: first}},
		"warning: UDP is blocked between n0 and n1":             {{}, {NoUDP: first}},
		"warning: The gossip port is blocked between n0 and n1": {{NoGossip: second}, {NoGossip: first}},
		"warning: Withdrawn because of a broken link: n1":       {{}, {Withdrawn: true}},
		"warning: UDP is blocked between n0 and p; n0 and q; n0 and r; 2 more pairs": {
			{NoUDP: []string{"p", "q", "r", "s", "t"}},
		},
		"critical: Waiting up to 42s for silent members: x, y, z": {
			{WaitsFor: []string{"x", "y"}, WaitSeconds: 42},
			{WaitsFor: []string{"y", "z"}, WaitSeconds: 41},
		},
	} {
		s := survey(t, newNode(), newNode())
		for i, network := range reports {
			s.Answers[i].Report.Health.Network = network
		}
		wantProblems(t, s, want)
	}
}
