package peerrpc

import (
	"bytes"
	"encoding/hex"
	"maps"
	"reflect"
	"testing"
	"time"

	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// The tests of this file hold bytes of version 0.1.0. To change them is to change the protocol:
// nodes that run now send and expect them.

func unhex(t *testing.T, s string) []byte {
	t.Helper()
	b, err := hex.DecodeString(s)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// sameFrame holds a frame against the bytes of the released version, in both directions, by hand
// and as the generated code does it.
func sameFrame(t *testing.T, what string, f *peerpb.Frame, wire []byte) {
	t.Helper()
	if got := appendFrame(nil, f); !bytes.Equal(got, wire) {
		t.Errorf("%s: is sent as\n%x, want\n%x", what, got, wire)
	}
	var byHand, generated peerpb.Frame
	if err := readFrame(wire, &byHand); err != nil || !proto.Equal(&byHand, f) {
		t.Errorf("%s: is read as %v, %v; want %v", what, &byHand, err, f)
	}
	if err := proto.Unmarshal(wire, &generated); err != nil || !proto.Equal(&generated, f) {
		t.Errorf("%s: the generated code reads %v, %v; want %v", what, &generated, err, f)
	}
}

func TestWireFormatOfCalls(t *testing.T) {
	rule, name := tokens(t, 100), []byte("bob")
	records := []record{
		{mode: algorithm.Take, rule: rule.ID(), cost: 300, name: name, body: algorithm.EncodeSpec(rule.Spec)},
		{mode: algorithm.Peek, rule: rule.ID(), cost: 1, name: name},
		{mode: algorithm.Refund, rule: rule.ID(), cost: 2, name: name, detail: ageDetail(time.Second)},
		{mode: algorithm.Take, rule: rule.ID(), cost: 1, name: name},
		{mode: algorithm.Take, rule: rule.ID(), cost: 1, name: []byte("eve"), joined: true, shadow: true},
	}
	f := &peerpb.Frame{Id: 300, TimeoutUs: 500_000, Epoch: 2}
	for i := range records {
		f.Records = appendRecord(f.Records, &records[i])
	}
	sameFrame(t, "calls", f, unhex(t, "08ac02128a010463f5adfd825061e0ac0203626f623d7b22616c676f726974686d223a22746f6b656e5f6275636b65"+
		"74222c226c696d6974223a3130302c2277696e646f77223a36303030303030303030307d0163f5adfd825061e00103626f622263f5adfd825061e00280"+
		"94ebdc0303626f620063f5adfd825061e00103626f621863f5adfd825061e0010365766518a0c21e2002"))
	rest := f.Records
	for _, want := range records {
		var got record
		var err error
		if rest, err = cutRecord(rest, &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%+v, %v; want %+v", got, err, want)
		}
	}
}

func TestWireFormatOfAnswers(t *testing.T) {
	verdict := limit.Verdict{Allowed: true, Reason: limit.Reason(1), Limit: 100, Remaining: 70, RetryAfter: 1, Delay: 2, ResetAfter: 3 * time.Second}
	denied := verdict
	denied.Allowed, denied.Reason = false, limit.Reason(2)
	results := []owner.Result{
		{Verdict: verdict}, {Verdict: denied}, {Err: &transfer.NotMine{Hint: "node", Ring: 7}}, {Err: forward.ErrUnknownRule},
		{Err: owner.ErrFull}, {Err: forward.ErrRejected}, {Err: owner.ErrLater}, {Err: forward.ErrOverloaded},
	}
	f := &peerpb.Frame{Id: 300, Epoch: 2}
	for i := range results {
		f.Records = appendResult(f.Records, &results[i])
	}
	sameFrame(t, "answers", f, unhex(t, "08ac02122901016446010280bcc1960b02026446010280bcc1960b03046e6f6465070000000000000004050607082002"))
	rest := f.Records
	for _, want := range results {
		var got answer
		var err error
		if rest, err = cutAnswer(rest, &got); err != nil || got.Verdict != want.Verdict || !reflect.DeepEqual(got.Err, want.Err) {
			t.Errorf("%+v, %v; want %+v", got, err, want)
		}
	}

	late := []lateResult{{300, 6, results[0]}, {300, 2, results[2]}}
	f = &peerpb.Frame{Id: lateID}
	f.Records, _ = appendLateAnswers(nil, late)
	sameFrame(t, "late answers", f, unhex(t, "08ffffffffffffffffff01121fac020601016446010280bcc1960bac020203046e6f64650700000000000000"))
	heard, err := readLate(f.Records, 300, nil)
	if err != nil || len(heard) != 2 || heard[0].Frame != 300 || heard[0].Index != 6 || heard[0].Verdict != verdict || heard[1].Index != 2 {
		t.Errorf("late answers: %+v, %v", heard, err)
	}

	sameFrame(t, "a goaway", &peerpb.Frame{Id: goawayID}, nil)
}

// Nodes of the released version read these names, and say them.
func TestHandshakeOnTheWire(t *testing.T) {
	ctx := hello(t.Context(), &PoolConfig{Self: "é", Boot: 300, Token: shows("secret")}, membership.Member{ID: "owner", Boot: 17})
	said, _ := metadata.FromOutgoingContext(ctx)
	if want := (metadata.MD{
		"ringlimit-peer-version": {"5"}, "ringlimit-from": {`"\u00e9"`}, "ringlimit-boot": {"12c"},
		"ringlimit-node": {`"owner"`}, "ringlimit-node-boot": {"11"}, "ringlimit-token": {"secret"},
		"ringlimit-level": {"12"},
	}); !maps.EqualFunc(said, want, func(a, b []string) bool { return reflect.DeepEqual(a, b) }) {
		t.Errorf("a caller says %v, want %v", said, want)
	}
	if got, want := welcome(), (metadata.MD{"ringlimit-peer-version": {"5"}}); !reflect.DeepEqual(got, want) {
		t.Errorf("an owner says %v, want %v", got, want)
	}
	for name, want := range map[string]string{
		peerpb.Peer_Checks_FullMethodName:   "/ringlimit.peer.v1.Peer/Checks",
		peerpb.Peer_Transfer_FullMethodName: "/ringlimit.peer.v1.Peer/Transfer",
		peerpb.Peer_Rules_FullMethodName:    "/ringlimit.peer.v1.Peer/Rules",
		peerpb.Peer_List_FullMethodName:     "/ringlimit.peer.v1.Peer/List",
		peerpb.Peer_Reach_FullMethodName:    "/ringlimit.peer.v1.Peer/Reach",
	} {
		if name != want {
			t.Errorf("a method is called %s, want %s", name, want)
		}
	}
}
