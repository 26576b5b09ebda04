package watch

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
)

// node is a Recorder with a clock and totals that a test moves.
type node struct {
	*Recorder
	now    time.Time
	totals map[string]status.Counts
	log    bytes.Buffer
}

var (
	began   = time.Unix(1_800_000_000, 0).UTC()
	theRule = &algorithm.Rule{Tier: "free", Name: "all", Spec: limit.Spec{Algorithm: limit.TokenBucket, Limit: 100, Window: time.Minute}}
)

func newNode() *node {
	n := &node{now: began, totals: map[string]status.Counts{}}
	n.Recorder = NewRecorder(Config{
		Now: func() time.Time { return n.now }, Totals: func() map[string]status.Counts { return maps.Clone(n.totals) },
		Logger: slog.New(slog.NewTextHandler(&n.log, nil)),
	})
	return n
}

func (n *node) decide(client string, allowed bool) {
	one := status.Counts{Denied: 1}
	if allowed {
		one = status.Counts{Allowed: 1}
	}
	n.totals["free/all"] = sum(n.totals["free/all"], one)
	n.Note([]byte(client), &limit.Verdict{Allowed: allowed, Rule: theRule.Public(), Limit: 100}, func() (string, status.Subject) { return client, status.Subject{} })
}

func (n *node) step() {
	n.now = n.now.Add(status.Step)
	n.Advance()
}

// survey has the reports travel as between nodes.
func survey(t rapid.TB, nodes ...*node) *Survey {
	s := &Survey{Time: nodes[0].now, Rules: []*algorithm.Rule{theRule}}
	for i, n := range nodes {
		a := Answer{Member: member(fmt.Sprint("n", i), 1, membership.Serving), Partitions: 1}
		data, _ := json.Marshal(n.Report())
		if err := json.Unmarshal(data, &a.Report); err != nil {
			t.Fatal(err)
		}
		s.Answers = append(s.Answers, a)
	}
	return s
}

func member(id string, boot membership.BootID, state membership.State) membership.Member {
	return membership.Member{ID: membership.NodeID(id), Boot: boot, State: state, Owner: true}
}

// Below the bounds the status is what a list of all verdicts gives, whichever nodes were asked.
func TestLawFewClientsAreCountedExactly(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		nodes := []*node{newNode(), newNode(), newNode()}
		refused, near, denied := map[string]int64{}, map[string]int64{}, uint64(0)
		for left := rapid.IntRange(0, 2*steps).Draw(t, "steps"); left >= 0; left-- {
			for _, n := range nodes {
				n.step()
			}
			for range rapid.IntRange(0, 20).Draw(t, "verdicts") {
				client, allowed := fmt.Sprint(rapid.IntRange(0, 40).Draw(t, "client")), rapid.Bool().Draw(t, "allowed")
				nodes[rapid.IntRange(0, 2).Draw(t, "node")].decide(client, allowed)
				if left < steps && allowed {
					near[client]++
				} else if left < steps {
					refused[client]++
					denied++
				}
			}
		}
		maps.DeleteFunc(near, func(client string, _ int64) bool { return refused[client] > 0 })
		c := survey(t, nodes...).Status()
		if !maps.Equal(counts(c.Refused), refused) || !maps.Equal(counts(c.Near), near) || c.Estimated {
			t.Fatalf("got %+v\nwant refused %v, near %v", c.Top, refused, near)
		}
		if r := c.Rules[0]; r.RefusedClients != int64(len(refused)) || r.NearClients != int64(len(near)) || r.Denied != denied {
			t.Fatalf("got %+v; want %d refused %d times, %d near", r, len(refused), denied, len(near))
		}
	})
}

func counts(clients []status.Client) map[string]int64 {
	all := map[string]int64{}
	for _, c := range clients {
		all[c.Client] = c.Count
	}
	return all
}

func TestFloodAmongMadeUpKeys(t *testing.T) {
	n := newNode()
	for i := range 400_000 {
		n.decide(fmt.Sprint(i), false)
		if i%4 == 0 {
			n.decide("flood", false)
		}
	}
	if s := n.refused.enforced.steps[0]; len(s.clients) > 2*sketchSize || s.noted > 10*samples {
		t.Errorf("it keeps %d clients, and has worked on %d verdicts", len(s.clients), s.noted)
	}
	c := survey(t, n).Status()
	if first := c.Refused[0]; first.Client != "flood" || first.Count < 75_000 || first.Count > 125_000 || !c.Estimated {
		t.Errorf("the first is %+v, estimated: %v", first, c.Estimated)
	}
}

func TestManyClientsAtSeveralNodesCountOnce(t *testing.T) {
	a, b := newNode(), newNode()
	for i := range 1500 {
		a.decide(fmt.Sprint(i), true)
		b.decide(fmt.Sprint(i+500), true)
	}
	if got := survey(t, a, b).Status().Rules[0].NearClients; got < 1850 || got > 2150 {
		t.Errorf("%d of 2000", got)
	}
}

func TestSinceOutlastsTheWindowButNoPause(t *testing.T) {
	n := newNode()
	for range 3 * steps {
		n.decide("a", false)
		n.step()
	}
	if since := n.Report().Refused.Clients[0].Since; !since.Equal(began) {
		t.Errorf("since %v", since)
	}
	for range steps {
		n.step()
	}
	n.decide("a", false)
	if since := n.Report().Refused.Clients[0].Since; !since.Equal(n.now) {
		t.Errorf("after a pause since %v", since)
	}
}

func TestLogNamesClientsOnlyIfAsked(t *testing.T) {
	for _, c := range []struct{ refusals, clients bool }{{false, false}, {true, false}, {true, true}} {
		n := newNode()
		n.cfg.LogRefusals, n.cfg.LogClients = c.refusals, c.clients
		for _, client := range []string{"sk_1", "sk_2", "sk_2"} {
			n.decide(client, false)
		}
		n.step()
		n.step()
		if log := n.log.String(); strings.Count(log, "\n") > 1 || strings.Contains(log, "rule=free/all times=2") != c.refusals || strings.Contains(log, "sk_") != c.clients {
			t.Errorf("%+v: %s", c, log)
		}
	}
}

func TestLostIsWhomNobodySawDrain(t *testing.T) {
	a, b := newNode(), newNode()
	see := func(n *node, members ...membership.Member) { n.Members("self", membership.NewView(members)) }
	see(a, member("x", 1, membership.Serving), member("y", 1, membership.Serving))
	see(b, member("x", 1, membership.Draining), member("y", 1, membership.Serving))
	see(a, member("y", 2, membership.Joining))
	see(b)
	if d := survey(t, a, b).Status().Departures; len(d) != 2 || d[0].Lost || !d[1].Lost {
		t.Errorf("%+v", d)
	}
}

func TestMemberThatReturnsHasNotEnded(t *testing.T) {
	n, with := newNode(), membership.NewView([]membership.Member{member("x", 1, membership.Joining)})
	for _, view := range []membership.View{with, {}, with, {}} {
		n.step()
		n.Members("self", view)
	}
	if d := survey(t, n).Status().Departures; len(d) != 1 || !d[0].Lost || !d[0].Time.Equal(n.now) {
		t.Errorf("%+v", d)
	}
}

func TestARenamedNodeDoesNotReportItselfLost(t *testing.T) {
	n := newNode()
	before := member("x", 1, membership.Serving)
	for _, self := range []membership.Member{before, before.Rename()} {
		n.Members(self.ID, membership.NewView([]membership.Member{self}))
	}
	if d := survey(t, n).Status().Departures; len(d) != 0 {
		t.Errorf("departures: %+v", d)
	}
}

func TestWhatLeasesAdmitIsAddedUp(t *testing.T) {
	nodes := []*node{newNode(), newNode()}
	for _, n := range nodes {
		n.totals["free/all"] = status.Counts{Allowed: 10, Leased: 8}
		n.step()
		n.totals["free/all"] = status.Counts{Allowed: 30, Leased: 27}
		n.step()
	}
	if c := survey(t, nodes...).Status(); c.Rules[0].Leased != 54 || latest(c.Traffic, 1).Leased != 38 || c.Nodes[0].Latest.Leased != 19 {
		t.Errorf("%+v", c)
	}
}

func TestMemberThatDrainedBetweenTwoViewsIsNotLost(t *testing.T) {
	n := newNode()
	n.cfg.Drained = func(membership.Member) bool { return true }
	n.Members("n0", membership.NewView([]membership.Member{member("n1", 1, membership.Serving)}))
	n.Members("n0", membership.View{})
	wantProblems(t, survey(t, n), "")
}
