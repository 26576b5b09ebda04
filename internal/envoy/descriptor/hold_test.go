package descriptor

import (
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// holdingService has 2 slots that are kept for a minute, and 100 tokens with an estimate of 60 that are kept for an hour.
func holdingService(more ...*Entry) *service {
	slots := limited("slots", limit.Concurrency, 2)
	slots.Limit.KeepFor = time.Minute
	tokens := fixed("tokens", 100)
	tokens.Limit.Rule.Estimate = 60
	tokens.Limit.KeepFor = time.Hour
	return newService(append(more, slots, tokens)...)
}

func TestWhatADescriptorHolds(t *testing.T) {
	s := holdingService()
	for _, c := range []struct {
		name       string
		descriptor Descriptor
		held       int64
		refused    bool
	}{
		{"one slot, whatever the hits", ownHits("slots", 7), 1, false},
		{"a look", hits("slots", 0), 0, false},
		{"the last slot", hits("slots", 1), 1, false},
		{"no slot is left", hits("slots", 1), 0, true},
		{"a look when no slot is left", hits("slots", 0), 0, true},
		{"the estimate", hits("tokens", 1), 60, false},
		{"its own hits", ownHits("tokens", 1), 1, false},
		{"own hits that do not fit, without an overdraft", ownHits("tokens", 50), 0, true},
		{"an estimate that does not fit beside the others", hits("tokens", 1), 0, true},
	} {
		resp := s.decide(t, request(c.descriptor))
		status := resp.Statuses[0]
		if resp.Refused != c.refused || status.Held != c.held || c.held > 0 && status.Units(&c.descriptor) != c.held {
			t.Errorf("%s: got %+v", c.name, resp)
		}
	}
}

func TestAHoldIsKeptForTheLongestOfItsLimits(t *testing.T) {
	for want, req := range map[time.Duration]*Request{
		0:           request(hits("plain", 1), hits("tokens", 0)),
		time.Minute: request(hits("slots", 1), hits("plain", 1)),
		time.Hour:   request(hits("tokens", 1), hits("slots", 1)),
	} {
		if resp := holdingService(fixed("plain", 1)).decide(t, req); resp.Longest() != want {
			t.Errorf("%+v is kept for %v, want %v", req, resp.Longest(), want)
		}
	}
}

func TestARefusedRequestKeepsNoHold(t *testing.T) {
	for name, refusing := range map[string][]Descriptor{
		"a limit":    {hits("none", 1)},
		"a look":     {hits("none", 0)},
		"all quotas": {hits("quota1", 1), hits("quota2", 1)},
	} {
		s := holdingService(fixed("none", 0), quota("quota1", 0), quota("quota2", 0))
		resp := s.decide(t, request(append(refusing, hits("tokens", 1))...))
		tokens := resp.Statuses[len(refusing)]
		if !resp.Refused || resp.Longest() != 0 || tokens.Charged || tokens.Over() {
			t.Errorf("refused by %s: got %+v", name, resp)
		}
	}
}

func TestEachNamedHoldIsSettledOnce(t *testing.T) {
	settle := func(id string, cost uint64, own bool) Descriptor {
		return Descriptor{Pairs: []Pair{{HoldKey, id}}, Hits: cost, OwnHits: own}
	}
	req := request(settle("a", 1, false), hits("slots", 1), settle("b", 1, false), settle("a", 40, true), settle("a", 50, true), settle("c", 0, true))
	if got, want := req.Settlements(), []Settlement{{"a", 40}, {"b", limit.AsHeld}, {"c", 0}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if newService(fixed(HoldKey, 0)).decide(t, req).Refused {
		t.Error("a descriptor that settles has met a limit")
	}
}
