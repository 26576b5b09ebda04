package grpcfront

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/limit"
)

type recordedStream struct{ messages []string }

func (s *recordedStream) Send(message []byte) error {
	s.messages = append(s.messages, string(message))
	return nil
}

// A client remembers only some thousand rules, however many replies have queued up for it.
func TestQueuedRepliesMayEachHaveTheirOwnRule(t *testing.T) {
	const calls = 10_000
	stream := new(recordedStream)
	r := newReplies(stream, time.Now)
	r.sending = true // as if the client were slow
	f := &frame{calls: make([]wire.Call, calls), unanswered: calls}
	for i := range calls {
		n := int64(1 + i)
		rule := &algorithm.Rule{Name: "credits", Spec: limit.Spec{Algorithm: limit.FixedWindow, Limit: n, Window: time.Hour}}
		r.add(f, i, &limit.Verdict{Allowed: true, Limit: n, Rule: rule.Public()}, wire.Held{})
	}
	r.send()

	var response wire.Response
	var known wire.Rules
	read := 0
	for _, message := range stream.messages {
		if err := response.Read(message, &known); err != nil {
			t.Fatalf("after %d replies: %v", read, err)
		}
		for _, reply := range response.Replies {
			read++
			if got := reply.Verdict.Rule.Limit; got != int64(read) {
				t.Fatalf("reply %d has the rule with the limit %d", read, got)
			}
		}
	}
	if read != calls {
		t.Errorf("%d replies, want %d", read, calls)
	}
}
