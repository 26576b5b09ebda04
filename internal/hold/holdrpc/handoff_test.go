package holdrpc

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

func someHandoff(t *testing.T) *hold.Handoff {
	t.Helper()
	rule := func(name string, spec limit.Spec) *algorithm.Rule {
		r, err := algorithm.NewRule(spec)
		if err != nil {
			t.Fatal(err)
		}
		r.Tier = "llm"
		r.Name = name
		return r
	}
	slots := rule("parallel", limit.Spec{Algorithm: limit.Concurrency, Limit: 5})
	tokens := rule("tokens", limit.Spec{Algorithm: limit.FixedWindow, Limit: 9000, Window: time.Hour})
	return &hold.Handoff{Requester: 1 << 63, Run: "ABCDEFGH", Holds: []hold.Kept{
		{ID: "a.running", TTL: time.Minute, Parts: []hold.Part{
			{Serial: 1, Counter: []byte("hashed\xff\x00"), Rule: slots, Units: 1, Age: time.Second},
			{Serial: 65, Counter: []byte("tokens"), Rule: tokens, Units: 2000, Cost: 2000, Weight: 10, Age: time.Second},
		}},
		{ID: "a.confirmed", TTL: time.Second, Settled: true},
		{Settled: true, Parts: []hold.Part{
			{Serial: 66, Counter: []byte("tokens"), Rule: tokens, Units: 2000, Cost: limit.MaxCost, Settled: true},
		}},
	}}
}

func TestAHandoffSurvivesTheWire(t *testing.T) {
	sent := someHandoff(t)
	for size := 1; size <= len(sent.Holds); size++ {
		var d HandoffDecoder
		for holds := range slices.Chunk(sent.Holds, size) {
			wire, err := proto.Marshal(EncodeHandoff(&hold.Handoff{Requester: sent.Requester, Run: sent.Run, Holds: holds}))
			if err != nil {
				t.Fatal(err)
			}
			m := new(peerpb.HoldHandoff)
			if err := proto.Unmarshal(wire, m); err != nil {
				t.Fatal(err)
			}
			if err := d.Add(m); err != nil {
				t.Fatal(err)
			}
		}
		if !reflect.DeepEqual(&d.Handoff, sent) {
			t.Fatalf("with %d holds in a message: got %+v, want %+v", size, d.Handoff, sent)
		}
		if got := d.Handoff.Holds; got[0].Parts[1].Rule != got[2].Parts[0].Rule {
			t.Errorf("with %d holds in a message, the parts do not share their rule", size)
		}
	}
}

func TestABadHandoffIsRefused(t *testing.T) {
	type (
		rule = peerpb.HoldHandoff_Rule
		part = peerpb.HoldHandoff_Part
	)
	for name, spoil := range map[string]func(*rule, *part){
		"malformed rule": func(r *rule, _ *part) { r.Spec = []byte("{") },
		"empty rule":     func(r *rule, _ *part) { r.Spec = []byte("{}") },
		"unknown rule":   func(_ *rule, p *part) { p.Rule = 2 },
		"no counter":     func(_ *rule, p *part) { p.Counter = nil },
		"long counter":   func(_ *rule, p *part) { p.Counter = make([]byte, owner.MaxName+1) },
		"no units":       func(_ *rule, p *part) { p.Units = 0 },
		"too many units": func(_ *rule, p *part) { p.Units = limit.MaxCost + 1 },
		"negative cost":  func(_ *rule, p *part) { p.Cost = -1 },
		"too high cost":  func(_ *rule, p *part) { p.Cost = limit.MaxCost + 1 },
		"negative age":   func(_ *rule, p *part) { p.Age = -1 },
	} {
		m := EncodeHandoff(someHandoff(t))
		spoil(m.GetRules()[0], m.GetHolds()[0].GetParts()[0])
		if err := new(HandoffDecoder).Add(m); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func TestTheTimesOfAHandoffAreCapped(t *testing.T) {
	sent := someHandoff(t)
	sent.Holds[0].TTL = requests.MaxHoldTTL + 1
	sent.Holds[0].Parts[0].Age = maxAge + 1
	var d HandoffDecoder
	if err := d.Add(EncodeHandoff(sent)); err != nil {
		t.Fatal(err)
	}
	if got := d.Handoff.Holds[0]; got.TTL != requests.MaxHoldTTL || got.Parts[0].Age != maxAge {
		t.Errorf("the ttl is %v, and the age is %v", got.TTL, got.Parts[0].Age)
	}
}
