package rulesrpc

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/protobuf/proto"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
)

func written(t testing.TB, n int) *live.Store {
	t.Helper()
	var entries []live.Entry
	for i := range n {
		body := fmt.Appendf(nil, `{"rules":[{"name":"all","algorithm":"fixed_window","limit":%d,"window":"60s"}]}`, i)
		entries = append(entries, live.Entry{Name: rules.EntityName{Kind: rules.TierEntity, Name: fmt.Sprint("t", i)}, Version: live.Version{Count: uint64(i + 1), Node: "owner"}, Body: body})
	}
	entries = append(entries, live.Entry{Name: rules.EntityName{Kind: rules.ClientEntity, Name: "gone\x00"}, Version: live.Version{Count: uint64(n + 1), Node: "owner"}})
	s := live.NewStore("owner")
	if _, _, err := s.Merge(entries); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestBadRulesMessagesAreRefused(t *testing.T) {
	kind, name, node := []byte("tier"), []byte("free"), []byte("a")
	one := func() *peerpb.RulesRequest {
		return &peerpb.RulesRequest{Kinds: [][]byte{kind}, Names: [][]byte{name}, Counts: []uint64{1}, Nodes: [][]byte{node}, Sums: []uint64{7}}
	}
	var got stamps
	if err := got.add(one()); err != nil || len(got.list) != 1 || got.list[0].Sum != 7 {
		t.Fatal(got.list, err)
	}
	for what, damage := range map[string]func(*peerpb.RulesRequest){
		"kinds":  func(m *peerpb.RulesRequest) { m.Kinds = nil },
		"names":  func(m *peerpb.RulesRequest) { m.Names = append(m.Names, name) },
		"counts": func(m *peerpb.RulesRequest) { m.Counts = nil },
		"nodes":  func(m *peerpb.RulesRequest) { m.Nodes = nil },
		"sums":   func(m *peerpb.RulesRequest) { m.Sums = nil },
		"kind":   func(m *peerpb.RulesRequest) { m.Kinds[0] = []byte("T") },
		"name":   func(m *peerpb.RulesRequest) { m.Names[0] = nil },
	} {
		m := one()
		damage(m)
		if new(stamps).add(m) == nil {
			t.Errorf("%s: accepted", what)
		}
	}
	if (&stamps{list: make([]live.Stamp, live.MaxEntries)}).add(one()) == nil {
		t.Error("more stamps than a store has entries were accepted")
	}
	if (&stamps{bytes: live.MaxBytes}).add(one()) == nil {
		t.Error("more bytes of names than a store has were accepted")
	}
	entry := func() *peerpb.RulesEntry {
		return &peerpb.RulesEntry{Kind: kind, Name: name, Count: 1, Node: node, Body: []byte("{}")}
	}
	full := received{bytes: live.MaxBytes}
	if _, err := full.read(&peerpb.RulesResponse{Entries: []*peerpb.RulesEntry{entry()}}); err == nil {
		t.Error("more bytes than a store has were accepted")
	}
	many := received{entries: live.MaxEntries}
	if _, err := many.read(&peerpb.RulesResponse{Entries: []*peerpb.RulesEntry{entry()}}); err == nil {
		t.Error("more entries than a store has were accepted")
	}
	bad := entry()
	bad.Node = nil
	if _, err := new(received).read(&peerpb.RulesResponse{Entries: []*peerpb.RulesEntry{bad}}); err == nil {
		t.Error("an entry of nobody was accepted")
	}
}

// scene is what a member answers, message by message; then it fails.
type scene struct {
	grpc.BidiStreamingClient[peerpb.RulesRequest, peerpb.RulesResponse]
	given []*peerpb.RulesResponse
}

func (s *scene) Send(*peerpb.RulesRequest) error { return nil }

func (s *scene) RecvMsg(into any) error {
	if len(s.given) == 0 {
		return context.DeadlineExceeded
	}
	m := s.given[0]
	s.given = s.given[1:]
	return transmit(m, into)
}

// transmit encodes and decodes a message as gRPC does.
func transmit(m, into any) error {
	codec := encoding.GetCodecV2("proto")
	wire, err := codec.Marshal(m)
	if err != nil {
		return err
	}
	return codec.Unmarshal(wire, into)
}

// What has come before a member fails is not lost: the next attempt asks for less.
func TestRulesThatStopInTheMiddleAreKept(t *testing.T) {
	giver, caller := written(t, 3000), live.NewStore("caller")
	entries, digest := giver.Newer(nil)
	var member scene
	if err := sendEntries(slices.Values(entries), digest, func(m *peerpb.RulesResponse) error { member.given = append(member.given, m); return nil }); err != nil || len(member.given) < 3 {
		t.Fatal(len(member.given), err)
	}
	member.given = member.given[:2]
	got, _, err := ask(t.Context(), &member, caller)
	if err != context.DeadlineExceeded || len(got) == 0 {
		t.Fatalf("%d entries, %v", len(got), err)
	}
	if _, _, err := caller.Merge(got); err != nil {
		t.Fatal(err)
	}
	if rest, _ := giver.Newer(caller.Digest()); len(rest) != len(entries)-len(got) {
		t.Errorf("%d came, and %d of %d are still lacking", len(got), len(rest), len(entries))
	}
}

// No message is larger than the other takes, the largest entity included.
func TestRulesMessagesFit(t *testing.T) {
	entry := func(size int) live.Entry {
		return live.Entry{Name: rules.EntityName{Kind: rules.ClientEntity, Name: strings.Repeat("n", 512)}, Version: live.Version{Count: 1, Node: strings.Repeat("m", 128)}, Body: bytes.Repeat([]byte(" "), size)}
	}
	var entries []live.Entry
	for _, size := range []int{10, batchBytes - 100, 10, live.MaxBody, 10, 10, batchBytes / 2, batchBytes / 2} {
		entries = append(entries, entry(size))
	}
	var got []live.Entry
	err := sendEntries(slices.Values(entries), 7, func(m *peerpb.RulesResponse) error {
		if n := proto.Size(m); n > maxResponse {
			t.Errorf("a message of %d bytes; the caller takes %d", n, maxResponse)
		}
		batch, err := new(received).read(m)
		got = append(got, batch...)
		return err
	})
	if err != nil || len(got) != len(entries) {
		t.Fatalf("%d of %d, %v", len(got), len(entries), err)
	}
	for i, e := range entries {
		if got[i].Stamp() != e.Stamp() {
			t.Errorf("entry %d differs", i)
		}
	}
	messages := 0
	if err := sendEntries(slices.Values(entries[:0]), 7, func(m *peerpb.RulesResponse) error { messages++; return nil }); err != nil || messages != 1 {
		t.Errorf("%d messages for nothing, want the one with the digest", messages)
	}
}

func FuzzRulesMessages(f *testing.F) {
	asked, _ := proto.Marshal(&peerpb.RulesRequest{Kinds: [][]byte{[]byte("tier")}, Names: [][]byte{[]byte("free")}, Counts: []uint64{1}, Nodes: [][]byte{[]byte("a")}, Sums: []uint64{7}})
	given, _ := proto.Marshal(&peerpb.RulesResponse{Entries: []*peerpb.RulesEntry{{Kind: []byte("tier"), Name: []byte("x"), Count: 1, Node: []byte("a"), Body: []byte("{}")}}})
	f.Add(asked)
	f.Add(given)
	f.Fuzz(func(t *testing.T, b []byte) {
		var a peerpb.RulesRequest
		if proto.Unmarshal(b, &a) == nil {
			var read, again stamps
			if read.add(&a) == nil {
				if err := sendStamps(read.list, again.add); err != nil || !slices.Equal(again.list, read.list) {
					t.Fatalf("%d stamps became %d: %v", len(read.list), len(again.list), err)
				}
			}
		}
		var g peerpb.RulesResponse
		if proto.Unmarshal(b, &g) != nil {
			return
		}
		if entries, err := new(received).read(&g); err == nil {
			if _, _, err := live.NewStore("a").Merge(entries); err != nil {
				t.Fatalf("received, and not merged: %v", err)
			}
		}
	})
}

// These are the bytes of version 0.1.0. To change them is to change the protocol: nodes that
// run now send and expect them.
func TestWireFormat(t *testing.T) {
	tier, client := rules.EntityName{Kind: rules.TierEntity, Name: "free"}, rules.EntityName{Kind: rules.ClientEntity, Name: "bob"}
	have := []live.Stamp{{Name: tier, Version: live.Version{Count: 300, Node: "a"}, Sum: 7}, {Name: client, Version: live.Version{Count: 1, Node: "b"}, Sum: 8}}
	entries := []live.Entry{{Name: tier, Version: live.Version{Count: 300, Node: "a"}, Body: []byte("{}")}, {Name: client, Version: live.Version{Count: 1, Node: "b"}}}
	expect := func(what string, m, into proto.Message, wire string) {
		t.Helper()
		got, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
		if err != nil || hex.EncodeToString(got) != wire {
			t.Errorf("%s: %x, %v; want %s", what, got, err, wire)
		}
		released, _ := hex.DecodeString(wire)
		if err := proto.Unmarshal(released, into); err != nil || !proto.Equal(into, m) {
			t.Errorf("%s: is read as %v, %v", what, into, err)
		}
	}
	expect("a digest", &peerpb.RulesRequest{Digest: 300}, new(peerpb.RulesRequest), "092c01000000000000")
	expect("that it is unknown", &peerpb.RulesResponse{Unknown: true}, new(peerpb.RulesResponse), "0801")
	_ = sendStamps(have, func(m *peerpb.RulesRequest) error {
		var came peerpb.RulesRequest
		expect("stamps", m, &came, "1204746965721206636c69656e741a04667265651a03626f622203ac02012a01612a0162321007000000000000000800000000000000")
		var read stamps
		if err := read.add(&came); err != nil || !slices.Equal(read.list, have) {
			t.Errorf("stamps: %+v, %v", read.list, err)
		}
		return nil
	})
	_ = sendEntries(slices.Values(entries), 9, func(m *peerpb.RulesResponse) error {
		var came peerpb.RulesResponse
		expect("entries", m, &came, "1109000000000000001a160a047469657212046672656518ac022201612a027b7d1a120a06636c69656e741203626f621801220162")
		if read, err := new(received).read(&came); err != nil || !reflect.DeepEqual(read, entries) {
			t.Errorf("entries: %+v, %v", read, err)
		}
		return nil
	})
}
