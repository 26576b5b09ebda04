package grpcfront

import (
	"context"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	pb "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

func (k *keeper) Acquire(_ context.Context, w wait.Waiter) (wait.Answer, error) {
	first := w.Checks[0]
	k.note("acquire", first.Key, first.Estimate, first.AsRuled, w.Cost, w.Priority, w.MaxWait, w.FallsBack, w.IsOpen, w.Ticket)
	if first.Key == "full" {
		return wait.Answer{IsFinal: true, Ticket: "next", Width: 2, RetryIn: time.Second, Pace: wait.Pace{Unit: 3, Burst: 4, IsPerCall: true}}, nil
	}
	answer := wait.Answer{Verdict: limit.Verdict{Allowed: true}}
	if w.Holds && w.SplitsHold {
		answer.Hold = new(limit.NewHold(notedHold{k}))
		answer.Slots = new(limit.NewHold(notedHold{k}))
	}
	return answer, nil
}

func (k *keeper) Pause(_ context.Context, checks []limit.Request, d time.Duration) error {
	k.note("pause", len(checks), d)
	return nil
}

func group(key string) []*pb.ReserveRequest {
	return []*pb.ReserveRequest{{Key: key, Estimate: new(int64(7))}, {Key: "second"}}
}

// The generated code is the other side here, so this also tests the codec of package wire.
func TestAcquireAndPause(t *testing.T) {
	k := &keeper{counters: limited(t, 10)}
	_, cc := serve(t, Config{Checker: fronttest.Node(k)})
	c, ctx := pb.NewWaitingClient(cc), t.Context()

	got, err := c.Acquire(ctx, &pb.AcquireRequest{
		Checks: group("full"), AsRuled: true, Cost: new(int64(5)), Priority: -2, MaxWait: durationpb.New(0), FallBack: true, Open: true, Ticket: "last",
	})
	want := &pb.AcquireResponse{
		Verdict: &pb.Verdict{}, Final: true, Ticket: "next", Width: 2, RetryIn: durationpb.New(time.Second),
		Pace: &pb.Pace{Unit: durationpb.New(3), Burst: 4, PerCall: true},
	}
	if err != nil || !proto.Equal(got, want) {
		t.Errorf("%v, %v", got, err)
	}
	got, err = c.Acquire(ctx, &pb.AcquireRequest{
		Checks: group("k"), Hold: true, SplitHold: true, Ttl: durationpb.New(time.Hour), Session: "of another node", HoldNumber: 1, SlotsNumber: 2,
	})
	if err != nil || got.GetHold().GetId() != "id" || got.GetSlots().GetId() != "id" {
		t.Errorf("%v, %v", got, err)
	}
	if _, err := c.Pause(ctx, &pb.PauseRequest{Checks: group("k"), Duration: durationpb.New(time.Hour)}); err != nil {
		t.Error(err)
	}
	for problem, err := range map[string]error{
		"key: is missing":           errOf(c.Acquire(ctx, &pb.AcquireRequest{Checks: group("")})),
		"cost: is -1":               errOf(c.Acquire(ctx, &pb.AcquireRequest{Checks: group("k"), Cost: new(int64(-1))})),
		"explain: is not supported": errOf(c.Acquire(ctx, &pb.AcquireRequest{Checks: []*pb.ReserveRequest{{Key: "k", Explain: true}}})),
		"checks: has more than 192": errOf(c.Acquire(ctx, &pb.AcquireRequest{Checks: make([]*pb.ReserveRequest, 193)})),
		"duration: is 2h":           errOf(c.Pause(ctx, &pb.PauseRequest{Checks: group("k"), Duration: durationpb.New(2 * time.Hour)})),
	} {
		if status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), problem) {
			t.Errorf("%v, want %s", err, problem)
		}
	}
	k.want(t, "acquire full 7 true 5 -2 -1ns true true last", "acquire k 7 false 0 0 0s false false", "keep 1h0m0s", "keep 1h0m0s", "pause 2 1h0m0s")
}
