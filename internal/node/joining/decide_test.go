package joining

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/forward/peerrpc"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/membership/gossip"
)

var (
	joinsFirst = Settings{Addresses: []string{first}}
	elastic    = Settings{Addresses: []string{"peers"}, Elastic: true}
)

func expects(owners int) Settings { return Settings{Addresses: []string{first}, Expect: owners} }

func remembers(ids ...membership.NodeID) change {
	return func(w *world) {
		w.remembered = bootstrap.List{Count: 1}
		for _, id := range ids {
			w.remembered.Members = append(w.remembered.Members, bootstrap.Member{ID: id})
		}
	}
}

func untried(w *world)     { w.search.Complete = false }
func nobodyThere(w *world) { w.search.Nobody = time.Hour }

func TestWhenANodeBeginsACluster(t *testing.T) {
	earlier := waiting("a")
	earlier.Boot = 1
	tell(t, map[string]story{
		"no ports":         {settings: Settings{NoPorts: true, Expect: 3}, given: untried, states: "0s serving", roles: "0s serve"},
		"no addresses":     {states: "0s serving", roles: "0s serve"},
		"its own address":  {settings: Settings{Addresses: []string{own}}, states: "0s serving"},
		"one is expected":  {settings: expects(1), given: firstFails(errNoAnswer), states: "0s serving"},
		"a second arrives": {settings: joinsFirst, then: at{5: members(waiting("a"))}, states: "0s gathering, 5s serving"},
		"an address is untried": {
			settings: expects(1), given: all(untried, firstFails(gossip.ErrUntried)),
			states: "0s looking, 60s sharing", roles: "none",
		},
		"gossip has found a member, but does not show it yet": {
			settings: expects(1), given: func(w *world) { w.search.Found = true },
			then:   at{2: members(serving("a"))},
			states: "0s gathering, 2s serving",
		},
		"all three arrive": {
			settings: expects(3), then: at{5: members(waiting("a")), 8: members(waiting("a"), waiting("b"))},
			states: "0s gathering, 8s serving",
		},
		"two of three arrive": {settings: expects(3), then: at{25: members(waiting("a"))}, states: "0s gathering, 35s serving"},
		"three of five may be one side of a partition": {
			settings: Settings{Expect: 5, SplitWait: 45 * time.Second}, given: members(waiting("a"), waiting("b")),
			states: "0s gathering, 45s serving",
		},
		"told to begin": {settings: expects(3), then: at{5: begin}, states: "0s gathering, 5s serving"},
		"another node started first": {
			settings: joinsFirst, given: members(earlier), then: at{20: members(serving("a"))},
			states: "0s gathering, 20s serving",
		},
		"a remembered member is missing": {
			given:  all(remembers("a", "b", "self"), members(waiting("a"))),
			states: "0s gathering, 10s serving",
		},
		"the missing member ran on this disk": {
			given:  all(remembers("a"), func(w *world) { w.sameDisk = []membership.NodeID{"a"} }),
			states: "0s serving",
		},
		"the name leads only to the node": {
			settings: joinsFirst, given: all(firstFails(gossip.ErrSelf), nobodyThere),
			states: "0s looking, 10s sharing, 60s serving",
		},
		"the name leads elsewhere for a moment": {
			settings: joinsFirst, given: firstFails(gossip.ErrSelf),
			then:   at{30: firstFails(errNoAnswer), 31: firstFails(gossip.ErrSelf)},
			states: "0s looking, 60s sharing, 91s serving",
		},
	})
}

func TestJoinListGivesTheExpectedNodes(t *testing.T) {
	const third, fourth = "10.0.0.4:7703", "10.0.0.5:7703"
	five := Settings{Addresses: []string{own, first, second, third, fourth}}
	three := Settings{Addresses: []string{own, first, second}}
	absent := func(all ...string) change {
		errs := map[string]error{own: gossip.ErrSelf}
		for _, address := range all {
			errs[address] = errNoAnswer
		}
		return addresses(errs)
	}
	forwarder := waiting("b")
	forwarder.Owner = false
	tell(t, map[string]story{
		"two of five": {
			settings: five, given: all(members(waiting("a")), absent(second, third, fourth)),
			states: "0s gathering, 60s sharing", roles: "none",
		},
		"two of five names": {
			settings: Settings{Addresses: []string{"self", "a", "b", "c", "d"}},
			given: all(members(waiting("a")), func(w *world) {
				w.search.Errors = map[string]error{"b": errNoAnswer, "c": errNoAnswer, "d": errNoAnswer}
			}),
			states: "0s gathering, 60s sharing", roles: "none",
		},
		"two of three":      {settings: three, given: all(members(waiting("a")), absent(second)), states: "0s gathering, 10s serving"},
		"all three":         {settings: three, given: all(members(waiting("a"), waiting("b")), absent()), states: "0s serving"},
		"one only forwards": {settings: three, given: all(members(waiting("a"), forwarder), absent()), states: "0s serving"},
		"both families": {
			settings: Settings{Addresses: []string{"self", "a"}},
			given:    all(members(waiting("a")), absent("[fd00::1]:7703", "[fd00::2]:7703")),
			states:   "0s serving",
		},
		"expect overrides the list": {
			settings: Settings{Addresses: five.Addresses, Expect: 2}, given: all(members(waiting("a")), absent(second, third, fourth)),
			states: "0s serving",
		},
	})
}

// Compose can lower the scale and replace the remaining containers with one command.
func TestWhenANodeBeginsWithoutRemovedMembers(t *testing.T) {
	listed := Settings{Addresses: []string{"peers"}, Listed: true}
	lists := func(addresses ...string) change { return func(w *world) { w.search.Listed = addresses } }
	restartsWith := func(addresses ...string) change {
		return all(remembers("a", "b", "self"), firstFails(errNoAnswer), lists(addresses...))
	}
	const waitsForever = "0s looking, 60s sharing"
	tell(t, map[string]story{
		"the first deploy":            {settings: listed, given: addresses(map[string]error{own: gossip.ErrSelf}), states: "0s serving"},
		"DNS lists only the node":     {settings: listed, given: restartsWith(own), states: "0s looking, 60s serving"},
		"DNS lists a missing member":  {settings: listed, given: restartsWith(own, first), states: waitsForever, roles: "none"},
		"DNS does not list the node":  {settings: listed, given: restartsWith(), states: waitsForever, roles: "none"},
		"the settings give the nodes": {settings: joinsFirst, given: restartsWith(own), states: waitsForever, roles: "none"},
		"DNS omits a missing member for a moment": {
			settings: listed, given: restartsWith(own, first), then: at{70: lists(own), 100: lists(own, first)},
			states: waitsForever, roles: "none",
		},
		"DNS drops a missing member later": {
			settings: listed, given: restartsWith(own, first), then: at{70: lists(own)},
			states: "0s looking, 60s sharing, 130s serving",
		},
		"the listed members do not answer": {
			settings: listed, given: all(restartsWith(own), members(waiting("a"), waiting("b")), silent("a", "b")),
			roles: "none",
		},
	})
}

func TestWhenANodeJoinsACluster(t *testing.T) {
	tell(t, map[string]story{
		"a member serves":  {settings: expects(5), given: all(untried, members(serving("a"))), states: "0s serving"},
		"a forwarder":      {given: all(forwards, members(serving("a"))), states: "0s serving"},
		"one of two hangs": {given: all(members(serving("a"), serving("b")), hangs("a")), states: "0s looking, 0.1s serving"},
		"the member does not answer": {
			given:  all(members(serving("a")), silent("a")),
			then:   at{100: begin},
			states: "0s gathering", reason: "a is serving, but does not answer at a:7702",
		},
		"the driver still takes the member for dead": {
			given:  all(members(serving("a")), silent("a")),
			then:   at{90: silent()},
			states: "0s gathering, 94s serving",
		},
		"nobody reaches the node": {
			given:  all(members(serving("a")), reach(peerrpc.ErrUnreached)),
			states: "0s unreached", roles: "none", reason: "nobody reaches self:7702",
		},
		"the node's port opens": {
			given:  all(members(serving("a")), reach(peerrpc.ErrUnreached)),
			then:   at{20: reach(nil)},
			states: "0s unreached, 20s serving",
		},
		"nobody can tell whether the node is reached": {
			given:  all(members(serving("a")), reach(errNoAnswer)),
			states: "0s looking, 3s serving",
		},
	})
}

func TestWhenAWaitingNodeAllowsItsShare(t *testing.T) {
	forwarder := waiting("f")
	forwarder.Owner = false
	tell(t, map[string]story{
		"an address is silent": {
			settings: joinsFirst, given: firstFails(errNoAnswer),
			states: "0s looking, 60s sharing", roles: "none", parts: 2,
		},
		"nobody is there": {
			settings: expects(5), given: all(firstFails(gossip.ErrNoHost), nobodyThere),
			states: "0s looking, 10s sharing", reason: "1 of 5 are here", parts: 5,
		},
		"the remembered members are gone": {
			given:  remembers("a", "b", "self"),
			states: "0s gathering, 60s sharing", reason: "waiting for a, b", parts: 3,
		},
		"the others appear late": {
			settings: joinsFirst, given: firstFails(errNoAnswer), then: at{100: members(serving("a"))},
			states: "0s looking, 60s sharing, 100s serving",
		},
		"the wait starts when the last member that served has gone": {
			settings: joinsFirst, given: all(firstFails(errNoAnswer), members(serving("a")), silent("a")), then: at{100: members()},
			states: "0s gathering, 100s looking, 160s sharing",
		},
		"a former member refuses": {
			settings: joinsFirst, given: func(w *world) {
				w.search.Errors = map[string]error{second: gossip.ErrOtherSecret}
				w.search.Refused = []string{second + " has a different secret"}
			},
			states: "0s refused", reason: second + " has a different secret",
		},
		"a forwarder is alone": {
			settings: joinsFirst, given: all(forwards, firstFails(errNoAnswer), nobodyThere), then: at{100: begin},
			states: "0s looking", reason: "looking for members: " + first + ": no answer",
		},
		"all members only forward": {
			settings: joinsFirst, given: all(forwards, members(forwarder)),
			states: "0s gathering", reason: ErrNobodyOwns.Error(),
		},
	})
}

func TestWhenANodeOfAnElasticClusterServesAlone(t *testing.T) {
	lookup := func(err error) change {
		return func(w *world) { w.search.Errors = map[string]error{"peers": err} }
	}
	listedWith := func(other string) change {
		return addresses(map[string]error{own: gossip.ErrSelf, other: errNoAnswer})
	}
	stale := func(times int) map[string]int {
		return map[string]int{"counting alone until DNS lists other nodes": times}
	}
	tell(t, map[string]story{
		"listed":          {settings: elastic, given: addresses(map[string]error{own: gossip.ErrSelf}), states: "0s serving", logs: stale(0)},
		"not ready yet":   {settings: elastic, given: lookup(gossip.ErrNoHost), states: "0s serving", logs: stale(1)},
		"dual stack":      {settings: elastic, given: listedWith("[fd00::1]:7703"), states: "0s serving"},
		"a stale address": {settings: elastic, given: listedWith(first), states: "0s looking, 5s serving", logs: stale(1)},
		"a load balancer": {settings: elastic, given: firstFails(gossip.ErrSelf), states: "0s looking, 5s serving"},
		"DNS fails":       {settings: elastic, given: lookup(errNoAnswer), states: "0s looking, 60s serving"},
		"still searching": {settings: elastic, given: untried, roles: "none"},
	})
}

func TestCausesNamesAFewAddresses(t *testing.T) {
	errs := map[string]error{own: gossip.ErrSelf, first: gossip.ErrOtherSecret}
	for i := range 4 {
		errs[fmt.Sprint("host", i)] = errNoAnswer
	}
	const want = ": " + first + " has a different secret, host0: no answer, host1: no answer, and 2 more"
	if got := Causes(errs); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
