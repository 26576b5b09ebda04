package peerrpc

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// maxResetsResponse has room for all 65,536 resets that a table remembers, at up to 26 bytes each.
const maxResetsResponse = 2 << 20

// RecentResets implements the peer protocol. Only nodes without level.ResetMarks call it.
func (s *Server) RecentResets(ctx context.Context, in *peerpb.RecentResetsRequest) (*peerpb.RecentResetsResponse, error) {
	if _, err := s.admit(ctx); err != nil {
		return nil, err
	}
	out := new(peerpb.RecentResetsResponse)
	if s.cfg.RecentResets == nil {
		return out, nil
	}
	for _, reset := range s.cfg.RecentResets(s.cfg.Now(), time.Duration(in.GetMaxAge())) {
		out.High = append(out.High, reset.ID.Hi)
		out.Low = append(out.Low, reset.ID.Lo)
		out.Age = append(out.Age, int64(reset.Age))
	}
	return out, nil
}

// RecentResets asks a member for the resets that are at most maxAge old.
//
// Deprecated: Resets move with their counters.
func (p *Pool) RecentResets(ctx context.Context, m membership.Member, maxAge time.Duration) ([]owner.Reset, error) {
	in := &peerpb.RecentResetsRequest{MaxAge: int64(maxAge)}
	var out *peerpb.RecentResetsResponse
	err := p.shared(ctx, m, func(ctx context.Context, cc *grpc.ClientConn) (err error) {
		out, err = peerpb.NewPeerClient(cc).RecentResets(ctx, in, grpc.MaxCallRecvMsgSize(maxResetsResponse))
		return err
	})
	if err != nil {
		return nil, err
	}
	return decodeResets(out)
}

func decodeResets(out *peerpb.RecentResetsResponse) ([]owner.Reset, error) {
	high, low, ages := out.GetHigh(), out.GetLow(), out.GetAge()
	if len(high) != len(ages) || len(low) != len(ages) {
		return nil, errors.New("the columns of the recent resets differ in length")
	}
	resets := make([]owner.Reset, len(ages))
	for i, age := range ages {
		if age < 0 {
			return nil, errors.New("a recent reset has a negative age")
		}
		resets[i] = owner.Reset{ID: owner.ID{Hi: high[i], Lo: low[i]}, Age: time.Duration(age)}
	}
	return resets, nil
}
