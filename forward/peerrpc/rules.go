package peerrpc

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/forward/peerrpc/rulesrpc"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/membership"
)

// rulesTime is how long a caller may take to ask for rules and to receive them. It gives up
// before.
const rulesTime = time.Minute

// Rules implements the peer protocol. To return is the one way to end a stream whose caller says
// nothing; Stop waits for the goroutine that this leaves.
func (s *Server) Rules(stream grpc.BidiStreamingServer[peerpb.RulesRequest, peerpb.RulesResponse]) error {
	if _, err := s.admit(stream.Context()); err != nil {
		return err
	}
	if err := stream.SendHeader(welcome()); err != nil {
		return err
	}
	if s.cfg.Rules == nil {
		return status.Error(codes.Unimplemented, "this node does not serve rules")
	}
	given := make(chan error, 1)
	s.giving.Go(func() { given <- rulesrpc.Give(stream, s.cfg.Rules) })
	select {
	case err := <-given:
		return s.ended(stream, err)
	case <-time.After(rulesTime):
		return status.Errorf(codes.DeadlineExceeded, "the peer did not request or accept the rules within %v", rulesTime)
	}
}

// Rules asks a member for the rules that have lacks, as rulesrpc.Ask does.
func (p *Pool) Rules(ctx context.Context, m membership.Member, have rulesrpc.Caller) (entries []live.Entry, digest uint64, err error) {
	err = p.shared(ctx, m, func(ctx context.Context, cc *grpc.ClientConn) error {
		entries, digest, err = rulesrpc.Ask(ctx, cc, have)
		return err
	})
	return entries, digest, err
}

// StoreRules implements the peer protocol.
func (s *Server) StoreRules(ctx context.Context, _ *peerpb.StoreRulesRequest) (*peerpb.StoreRulesResponse, error) {
	from, err := s.admitTo(ctx, s.cfg.StoreRules != nil, "store rules")
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, rulesTime)
	defer cancel()
	if err := s.cfg.StoreRules(ctx, from.id); err != nil {
		return nil, status.Errorf(codes.Unavailable, "cannot store the rules: %v", err)
	}
	return new(peerpb.StoreRulesResponse), nil
}

// StoreRules returns when a member has fetched and stored this node's rules.
func (p *Pool) StoreRules(ctx context.Context, m membership.Member) error {
	return p.shared(ctx, m, func(ctx context.Context, cc *grpc.ClientConn) error {
		_, err := peerpb.NewPeerClient(cc).StoreRules(ctx, new(peerpb.StoreRulesRequest))
		return err
	})
}
