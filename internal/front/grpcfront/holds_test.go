package grpcfront

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	pb "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
)

// keeper notes what it is asked. Requests hold a slot, but for those of the key full.
type keeper struct {
	*counters
	noting sync.Mutex
	notes  []string
}

var slots = &algorithm.Rule{Name: "parallel", Spec: limit.Spec{Algorithm: limit.Concurrency, Limit: 2}}

func (k *keeper) note(a ...any) {
	k.noting.Lock()
	defer k.noting.Unlock()
	k.notes = append(k.notes, strings.TrimSpace(fmt.Sprintln(a...)))
}

func (k *keeper) want(t *testing.T, notes ...string) {
	t.Helper()
	k.noting.Lock()
	defer k.noting.Unlock()
	if !slices.Equal(k.notes, notes) {
		t.Errorf("asked %q, want %q", k.notes, notes)
	}
}

type notedHold struct{ *keeper }

func (h notedHold) Settle(cost int64) { h.note("settled", cost) }

func (k *keeper) Reserve(_ context.Context, req limit.Request) (*limit.Hold, limit.Verdict, error) {
	v := limit.Verdict{Rule: slots.Public(), Limit: 2, InUse: 2, Source: limit.SourceOwner, Reason: limit.InUse}
	if err := requests.Validate(&req); err != nil || req.Key == "full" {
		return nil, v, err
	}
	k.note("reserve", req.Key, req.Estimate)
	v.Allowed, v.Reason, v.Held = true, limit.NoReason, 1
	return new(limit.NewHold(notedHold{k})), v, nil
}

func (k *keeper) Keep(_ *limit.Hold, ttl time.Duration) string { k.note("keep", ttl); return "id" }

func (k *keeper) Settle(_ context.Context, id string, cost int64) error {
	if id != "id" {
		return requests.ErrNoHold
	}
	k.note("settle", cost)
	return nil
}

func (k *keeper) Renew(_ context.Context, ids []string, ttl time.Duration) ([]string, error) {
	k.note("renew", ttl)
	return ids[1:], nil
}

// EachLimits says that only the key slow has a rule that holds.
func (k *keeper) EachLimits(reqs []limit.Request, each func([]*algorithm.Rule)) {
	for i := range reqs {
		if reqs[i].Key == "slow" {
			each([]*algorithm.Rule{slots})
		} else {
			each([]*algorithm.Rule{k.tiers["default"]})
		}
	}
}

func keeping(t *testing.T) (*keeper, clients) {
	k := &keeper{counters: limited(t, 10)}
	cfg := config(k.counters)
	cfg.Checker = fronttest.Node(k)
	return k, clientsOf(t, cfg)
}

func errOf[T any](_ T, err error) error { return err }

func TestReserveRenewSettle(t *testing.T) {
	k, c := keeping(t)
	ctx := t.Context()
	want := &pb.Verdict{Limit: new(int64(2)), Remaining: new(int64(0)), Rule: "parallel", Source: pb.Source_SOURCE_OWNER, InUse: 2, Reason: pb.Reason_REASON_IN_USE}
	if v, err := c.Reserve(ctx, &pb.ReserveRequest{Key: "full"}); err != nil || !proto.Equal(v, want) {
		t.Errorf("%v, %v", v, err)
	}
	if v, err := c.Reserve(ctx, &pb.ReserveRequest{Key: "k", Estimate: new(int64(7))}); err != nil || v.Hold != "id" || v.Held != 1 {
		t.Errorf("%v, %v", v, err)
	}
	r, err := c.Renew(ctx, &pb.RenewRequest{Holds: []string{"id", "", "other"}, Ttl: durationpb.New(requests.MaxHoldTTL)})
	if err != nil || !slices.Equal(r.Unknown, []string{"", "other"}) {
		t.Errorf("%v, %v", r, err)
	}
	for _, cost := range []*int64{new(int64(0)), nil} {
		if _, err := c.Settle(ctx, &pb.SettleRequest{Hold: "id", Cost: cost}); err != nil {
			t.Error(err)
		}
	}
	if _, err := c.Settle(ctx, &pb.SettleRequest{Hold: "other"}); status.Code(err) != codes.NotFound {
		t.Error(err)
	}
	k.want(t, "reserve k 7", "keep 1m0s", "renew 24h0m0s", "settle 0", "settle -1")
}

func TestBadInputHoldsNothing(t *testing.T) {
	k, c := keeping(t)
	ctx := t.Context()
	for text, err := range map[string]error{
		"key: is missing":              errOf(c.Reserve(ctx, &pb.ReserveRequest{})),
		"estimate: is 0":               errOf(c.Reserve(ctx, &pb.ReserveRequest{Key: "k", Estimate: new(int64(0))})),
		"estimate: cannot be combined": errOf(c.Reserve(ctx, &pb.ReserveRequest{Key: "k", Estimate: new(int64(1)), Cost: new(int64(1))})),
		"ttl: is 0s":                   errOf(c.Reserve(ctx, &pb.ReserveRequest{Key: "k", Ttl: durationpb.New(0)})),
		"ttl: is 25h":                  errOf(c.Renew(ctx, &pb.RenewRequest{Holds: []string{"id"}, Ttl: durationpb.New(25 * time.Hour)})),
		"holds: is empty":              errOf(c.Renew(ctx, &pb.RenewRequest{})),
		"holds: has more than 1000":    errOf(c.Renew(ctx, &pb.RenewRequest{Holds: make([]string, 1001)})),
		"hold: is missing":             errOf(c.Settle(ctx, &pb.SettleRequest{})),
		"cost: is -1":                  errOf(c.Settle(ctx, &pb.SettleRequest{Hold: "id", Cost: new(int64(-1))})),
	} {
		if st := status.Convert(err); st.Code() != codes.InvalidArgument || !strings.HasPrefix(st.Message(), text) {
			t.Errorf("%v, want %s", err, text)
		}
	}
	k.want(t)
}

func TestHoldsOnAStream(t *testing.T) {
	k, c := keeping(t)
	stream, err := c.CheckStream(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	ask := func(calls ...*pb.Call) []*pb.Reply {
		for i, call := range calls {
			call.Id = uint64(i)
		}
		replies, err := make([]*pb.Reply, len(calls)), stream.Send(&pb.CheckStreamRequest{Calls: calls})
		for err == nil && slices.Contains(replies, nil) {
			var m *pb.CheckStreamResponse
			m, err = stream.Recv()
			for _, r := range m.GetReplies() {
				replies[r.Id] = r
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		return replies
	}
	ruled := func(key string, number uint64) *pb.Call {
		return &pb.Call{Call: &pb.Call_Check{Check: &pb.CheckRequest{Key: key}}, Terms: &pb.HoldTerms{Number: number}}
	}
	reserve := func(number uint64) *pb.Call {
		return &pb.Call{Call: &pb.Call_Reserve{Reserve: &pb.CheckRequest{Key: "k"}}, Terms: &pb.HoldTerms{Number: number, Estimate: 9}}
	}
	settle := func(session string, number uint64) *pb.Call {
		return &pb.Call{Call: &pb.Call_Settle{Settle: &pb.StreamSettle{Session: session, Number: number, Cost: new(int64(5))}}}
	}
	r := ask(ruled("slow", 1), ruled("fast", 2))
	if r[0].Hold != 1 || !r[0].AtOwner || r[1].Hold != 0 || r[1].GetVerdict().GetRemaining() != 9 {
		t.Errorf("%v", r)
	}
	r = ask(reserve(1), reserve(0), settle("", 2), settle("another", 1), settle("", 0))
	for i, want := range []codes.Code{codes.InvalidArgument, codes.InvalidArgument, codes.NotFound, codes.NotFound, codes.OK} {
		if codes.Code(r[i].GetError().GetCode()) != want {
			t.Errorf("%v, want %v", r[i], want)
		}
	}
	ask(reserve(3), settle("", 1))
	k.want(t, "reserve slow 0", "settled 5", "reserve k 9")
}

type clients struct {
	pb.RateLimiterClient
	pb.HoldsClient
}

func clientsOf(t *testing.T, cfg Config) clients {
	_, cc := serve(t, cfg)
	return clients{pb.NewRateLimiterClient(cc), pb.NewHoldsClient(cc)}
}
