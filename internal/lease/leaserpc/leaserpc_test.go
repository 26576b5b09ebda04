package leaserpc

import (
	"context"
	"reflect"
	"testing"

	"google.golang.org/grpc"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/limit"
)

// lender answers all calls alike.
type lender struct {
	replies []*borrow.Reply
	asked   []borrow.Request
}

func (l *lender) Lease(ctx context.Context, in *peerpb.LeaseRequests, _ ...grpc.CallOption) (*peerpb.LeaseReplies, error) {
	return Serve(ctx, in, func(_ context.Context, requests []borrow.Request) []*borrow.Reply {
		l.asked = requests
		return l.replies
	})
}

func TestRepliesThatNoLenderGivesAreNone(t *testing.T) {
	asked := []borrow.Request{{Counter: []byte("c"), Rule: 7, Region: true, Lease: 1, Number: 2, Spent: 10, Right: 15, Want: 20}}
	for _, test := range []struct{ said, want *borrow.Reply }{
		{nil, nil},
		{&borrow.Reply{Right: 30, Free: 3, RetryAfter: 4, ResetAfter: 5}, &borrow.Reply{Right: 30, Free: 3, RetryAfter: 4, ResetAfter: 5}},
		{&borrow.Reply{Unknown: true}, &borrow.Reply{Unknown: true}},
		{&borrow.Reply{Right: 31}, nil},
		{&borrow.Reply{Right: 14}, nil},
		{&borrow.Reply{Right: 15, Free: 1 << 62, RetryAfter: 1<<63 - 1, ResetAfter: -1}, &borrow.Reply{Right: 15, Free: limit.MaxLimit, RetryAfter: limit.MaxWindow}},
	} {
		l := &lender{replies: []*borrow.Reply{test.said}}
		got, err := Ask(t.Context(), l, asked)
		if err != nil || !reflect.DeepEqual(got[0], test.want) || !reflect.DeepEqual(l.asked, asked) {
			t.Errorf("%+v: %+v, %v; the lender was asked %+v", test.said, got, err, l.asked)
		}
	}
	if _, err := Ask(t.Context(), new(lender), asked); err != errCount {
		t.Errorf("without a reply: %v", err)
	}
}

func TestBadCallsAreRefusedWhole(t *testing.T) {
	for _, requests := range [][]borrow.Request{make([]borrow.Request, borrow.MaxRequests+1), {{}}, {{Counter: make([]byte, 1<<20)}}} {
		l := new(lender)
		if _, err := Ask(t.Context(), l, requests); err == nil || l.asked != nil {
			t.Errorf("%d requests: %v", len(requests), err)
		}
	}
}
