package joining

import (
	"testing"

	"github.com/ringlimit/ringlimit/forward/peerrpc"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/gossip"
)

func TestWhenAServingNodeWithdraws(t *testing.T) {
	beside := members(serving("a"))
	fenced := func(w *world) { w.fenced = true }
	shut, opened := all(fenced, reach(peerrpc.ErrUnreached)), reach(nil)
	outnumbered := func(w *world) { w.outnumbered = true }
	tell(t, map[string]story{
		"nobody reaches it": {
			given: beside, then: at{10: shut},
			states: "0s serving, 14.3s unreached", roles: "0s serve, 14.3s withdraw", reason: "nobody reaches self:7702",
		},
		"it is reached again":       {given: beside, then: at{10: shut, 30: opened}, roles: "0s serve, 14.3s withdraw, 30s serve"},
		"packets are lost at times": {given: beside, then: at{10: shut, 14: opened, 20: shut, 24: opened}, roles: "0s serve"},
		"it still decides":          {given: beside, then: at{10: reach(peerrpc.ErrUnreached)}, roles: "0s serve"},
		"the others are silent":     {given: beside, then: at{10: all(fenced, silent("a"))}, roles: "0s serve"},
		"it is the only owner":      {given: members(waiting("a")), then: at{10: shut}, roles: "0s serve"},
		"it meets a larger cluster": {then: at{10: all(beside, outnumbered)}, roles: "0s serve, 10s withdraw, 10s serve"},
		"an order to begin counts once": {
			settings: expects(3), given: begin, then: at{10: outnumbered},
			roles: "0s serve, 10s withdraw",
		},
	})
}

func TestWarningsOfANodeThatCountsAlone(t *testing.T) {
	alone := func(times int) map[string]int { return map[string]int{"is counting alone;": times} }
	apart := func(warnings, ends int) map[string]int {
		return map[string]int{"does not share its limits": warnings, "no longer shows": ends}
	}
	problem := func(text string) change { return func(w *world) { w.problem.Text = text } }
	nowhere := firstFails(errNoAnswer)
	tell(t, map[string]story{
		"its addresses lead nowhere":   {settings: expects(1), given: nowhere, logs: alone(2)},
		"its addresses lead to itself": {settings: expects(1), given: firstFails(gossip.ErrSelf), logs: alone(0)},
		"it has a member":              {settings: expects(1), given: all(nowhere, members(serving("a"))), logs: alone(0)},
		"a member is only missing from gossip": {
			settings: expects(1), given: all(nowhere, func(w *world) { w.network.Unseen = []membership.NodeID{"a"} }),
			logs: alone(0),
		},
		"DNS shows no problem":    {settings: elastic, logs: apart(0, 0)},
		"DNS shows a problem":     {settings: elastic, given: problem("unlisted"), logs: apart(3, 0)},
		"the problem of DNS ends": {settings: elastic, given: problem("unlisted"), then: at{30: problem("")}, logs: apart(1, 1)},
	})
}
