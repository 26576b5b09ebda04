package peerrpc

import (
	"bytes"
	"reflect"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// The bytes in this file are those of version 0.7.0. To change them is to change the protocol.

func TestWireFormatOfEachKindOfCall(t *testing.T) {
	type call = owner.Call
	const (
		id  = 0x1234_5678
		age = time.Second + 5 // its lowest bits are not zero
	)
	rule := tokens(t, 100)
	charge := func(mode algorithm.Mode, cost int64, age time.Duration, held algorithm.HoldKind) algorithm.Charge {
		c := algorithm.Charge{Counter: []byte("bob"), Rule: rule, Mode: mode, Cost: cost, Age: age}
		if held != algorithm.NoHold {
			c.Hold = algorithm.HoldRef{Requester: 7, Serial: 9, Kind: held}
		}
		return c
	}
	take, peek := charge(algorithm.Take, 2, 0, algorithm.NoHold), charge(algorithm.Peek, 2, 0, algorithm.NoHold)
	withWindow := take
	withWindow.Window = time.Minute
	look := func(step owner.TallyStep, check owner.CheckID, age time.Duration, held algorithm.HoldKind) call {
		return call{Charge: charge(algorithm.Peek, 2, age, held), Look: true, Shadow: true, Step: step, Check: check}
	}

	tests := []struct {
		name     string
		sent     call
		received call // only if it differs from sent
		wire     string
	}{
		{name: "check", sent: call{Charge: take}, wire: "0063f5adfd825061e00203626f62"},
		{name: "check with an id", sent: call{Charge: take, Check: id}, wire: "2063f5adfd825061e002f8acd1910103626f62"},
		{
			name: "check with the lowest id", sent: call{Charge: take, Check: owner.NewCheckID(0)},
			wire: "2063f5adfd825061e0020203626f62",
		},
		{
			name: "check with a window", sent: call{Charge: withWindow, Check: id},
			wire: "a063f5adfd825061e002f8acd1910180b09dc2df0103626f62",
		},
		{
			name: "check that fails closed", sent: call{Charge: take, Check: id, FailsClosed: true},
			received: call{Charge: take, FailsClosed: true},
			wire:     "2063f5adfd825061e0020103626f62",
		},
		{
			name: "check with an age", sent: call{Charge: charge(algorithm.Take, 2, age, algorithm.NoHold)},
			received: call{Charge: take},
			wire:     "0063f5adfd825061e00203626f62",
		},
		{
			name: "lone shadow check", sent: call{Charge: take, Shadow: true}, received: call{Charge: take},
			wire: "0063f5adfd825061e00203626f62",
		},
		{
			name: "exact hold", sent: call{Charge: charge(algorithm.Take, 2, 0, algorithm.Exact), Check: id},
			wire: "6063f5adfd825061e002f8acd19101010700000000000000090000000000000003626f62",
		},
		{
			name: "estimate", sent: call{Charge: charge(algorithm.Take, 2, 0, algorithm.Guess), FailsClosed: true},
			wire: "6063f5adfd825061e00201020700000000000000090000000000000003626f62",
		},
		{
			name: "resumed hold", sent: call{Charge: charge(algorithm.Take, 2, 0, algorithm.Resumed), Check: id},
			wire: "6063f5adfd825061e002f8acd19101030700000000000000090000000000000003626f62",
		},
		{name: "peek", sent: call{Charge: peek}, wire: "0163f5adfd825061e00203626f62"},
		{
			name: "peek for a hold", sent: call{Charge: charge(algorithm.Peek, 2, 0, algorithm.Guess)},
			wire: "4163f5adfd825061e002020700000000000000090000000000000003626f62",
		},
		{
			name: "peek that was a check", sent: call{Charge: peek, Check: id, FailsClosed: true, Shadow: true},
			received: call{Charge: peek},
			wire:     "0163f5adfd825061e00203626f62",
		},
		{name: "look", sent: look(owner.TallyPeek, 0, 0, algorithm.NoHold), wire: "1163f5adfd825061e00203626f62"},
		{
			name: "look with an id", sent: look(owner.TallyPeek, id, 0, algorithm.NoHold),
			wire: "3163f5adfd825061e002c0e78a8d0903626f62",
		},
		{
			name: "look that takes", sent: look(owner.TallyTake, 1<<32-1, 0, algorithm.Exact),
			wire: "7163f5adfd825061e002f9ffffff7f010700000000000000090000000000000003626f62",
		},
		{
			name: "look without Shadow", sent: call{Charge: peek, Look: true, Step: owner.TallyTake},
			received: look(owner.TallyTake, 0, 0, algorithm.NoHold),
			wire:     "3163f5adfd825061e0020103626f62",
		},
		{
			name: "correction that refunds", sent: look(owner.TallyRefund, id, age, algorithm.NoHold),
			received: look(owner.TallyRefund, 0, time.Second, algorithm.NoHold),
			wire:     "3163f5adfd825061e0028294ebdc0303626f62",
		},
		{
			name: "correction that spends", sent: look(owner.TallySpend, 0, 0, algorithm.Guess),
			wire: "7163f5adfd825061e00203020700000000000000090000000000000003626f62",
		},
		{
			name: "correction that confirms", sent: look(owner.TallyConfirm, 0, time.Second, algorithm.NoHold),
			wire: "3163f5adfd825061e0028494ebdc0303626f62",
		},
		{name: "refund", sent: call{Charge: charge(algorithm.Refund, 2, 0, algorithm.NoHold)}, wire: "0263f5adfd825061e00203626f62"},
		{
			name: "refund with an age", sent: call{Charge: charge(algorithm.Refund, 2, age, algorithm.NoHold)},
			wire: "2263f5adfd825061e0028594ebdc0303626f62",
		},
		{
			name: "reset", sent: call{Charge: charge(algorithm.Refund, limit.MaxCost, 0, algorithm.NoHold)},
			wire: "0263f5adfd825061e0ffffffffffffff0f03626f62",
		},
		{
			name: "settlement", sent: call{Charge: charge(algorithm.Settle, 0, 0, algorithm.Exact)},
			wire: "4363f5adfd825061e000010700000000000000090000000000000003626f62",
		},
		{
			name: "report of a charge", sent: call{Charge: charge(algorithm.Settle, 2, age, algorithm.Exact)},
			wire: "6363f5adfd825061e0028594ebdc03010700000000000000090000000000000003626f62",
		},
		{
			name: "report of a refund", sent: call{Charge: charge(algorithm.Refund, 2, 1, algorithm.Guess)},
			wire: "6263f5adfd825061e00201020700000000000000090000000000000003626f62",
		},
	}
	cfg := serverConfig("owner", holding(testPartitions))
	ask(t, cfg, record{rule: rule.ID(), cost: 1, name: []byte("k"), body: algorithm.EncodeSpec(rule.Spec)}) // the owner learns the rule
	for _, test := range tests {
		var r record
		r.describe([]call{test.sent}, 0, false)
		wire := unhex(t, test.wire)
		if got := appendRecord(nil, &r); !bytes.Equal(got, wire) {
			t.Errorf("%s: is sent as %x, want %x", test.name, got, wire)
		}

		d := newTestDecider(&cfg)
		if err := d.read(asking(wire)); err != nil || len(d.calls) != 1 {
			t.Errorf("%s: is not read: %v, %v", test.name, err, d.errs)
			continue
		}
		got, want := d.calls[0], test.received
		if want.Rule == nil {
			want = test.sent
		}
		want.ID, want.Partition, want.Rule = got.ID, got.Partition, cfg.Decider.Rule(rule.ID())
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: is read as\n%+v, want\n%+v", test.name, got, want)
		}
	}
}
