package rulesrpc

import (
	"bytes"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
)

// arrived is a stream on which these bytes have arrived.
type arrived []byte

func (a arrived) RecvMsg(into any) error {
	return encoding.GetCodecV2("proto").Unmarshal(mem.BufferSlice{mem.SliceBuffer(a)}, into)
}

func TestMessagesOverALimitAreNotDecoded(t *testing.T) {
	emptyFields := func(size int) arrived { return bytes.Repeat([]byte{3<<3 | 2, 0}, size/2) }
	request := func(a arrived) error { _, err := receiveRequest(a); return err }
	response := func(a arrived) error { _, err := receiveResponse(a); return err }
	for _, tt := range []struct {
		receive func(arrived) error
		message arrived
		reason  string
	}{
		{request, emptyFields(10 * maxRequest), "at most 1048576 are allowed"},
		{request, emptyFields(maxRequest), "more than 32768 fields"},
		{response, emptyFields(maxResponse), "more than 32768 fields"},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := tt.receive(tt.message)
		runtime.ReadMemStats(&after)
		allocated := after.TotalAlloc - before.TotalAlloc
		if err == nil || !strings.Contains(err.Error(), tt.reason) || allocated > 1<<20 {
			t.Errorf("%d bytes: %d bytes allocated; error %v", len(tt.message), allocated, err)
		}
	}
}

func TestTheFullestRequestsAreAccepted(t *testing.T) {
	stamps := make([]live.Stamp, 5000)
	for i := range stamps {
		name := rules.EntityName{Kind: rules.EntityKind(strings.Repeat("k", 32)), Name: "n"}
		stamps[i] = live.Stamp{Name: name, Version: live.Version{Count: 1 << 62, Node: "a"}}
	}
	err := sendStamps(stamps, func(m *peerpb.RulesRequest) error {
		return transmit(m, &bounded{new(peerpb.RulesRequest), maxRequest})
	})
	if err != nil {
		t.Error(err)
	}
}

// Two stores that are changed at the same time exchange the changes, and not the stamps of all entries.
func TestConcurrentChangesNeedNoStamps(t *testing.T) {
	giver, caller := written(t, 100), written(t, 100)
	for i, s := range []*live.Store{giver, caller, giver, caller} {
		name := rules.EntityName{Kind: rules.ClientEntity, Name: fmt.Sprint("c", i)}
		if _, _, err := s.Put(name, []byte(`{"tier":"t1"}`), live.Precondition{}); err != nil {
			t.Fatal(err)
		}
	}
	entries, _, ok := giver.Since(sharedDigest(giver, firstRequest(caller)))
	if !ok || len(entries) != 3 {
		t.Errorf("%d entries, %v; want the giver's two changes and its writer record", len(entries), ok)
	}
}
