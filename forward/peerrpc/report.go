package peerrpc

import (
	"context"
	"errors"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/membership"
)

// maxReport is the longest report that a caller takes. A usual one has a thousandth of that.
const maxReport = 32 << 20

// Report implements the peer protocol.
func (s *Server) Report(ctx context.Context, req *peerpb.ReportRequest) (*peerpb.ReportResponse, error) {
	if _, err := s.admit(ctx); err != nil {
		return nil, err
	}
	if err := grpc.SetHeader(ctx, welcome()); err != nil {
		return nil, err
	}
	if s.cfg.Report == nil {
		return nil, status.Error(codes.Unimplemented, "this node does not serve reports")
	}
	if len(req.History) > 0 && s.cfg.MergeHistory != nil {
		if err := s.cfg.MergeHistory(req.History); err != nil {
			return nil, status.Error(codes.InvalidArgument, "history: "+err.Error())
		}
	}
	report, err := s.cfg.Report(req.AllDenied)
	return &peerpb.ReportResponse{Json: report}, err
}

// Report asks a member for its report, on a connection of its own. With allDenied, the report has every denied client
// that the member remembers. The error is errors.ErrUnsupported if the member serves no reports.
func (p *Pool) Report(ctx context.Context, m membership.Member, allDenied bool) ([]byte, error) {
	return askForReport(m, &peerpb.ReportRequest{AllDenied: allDenied}, func(ask unaryCall) error { return p.once(ctx, m, ask) })
}

// ExchangeHistory is like [Pool.Report], but first gives the member this node's history of changes. The report has
// the member's history. Every pair of members exchanges histories, so the call uses the pool's connection.
func (p *Pool) ExchangeHistory(ctx context.Context, m membership.Member, history []byte) ([]byte, error) {
	p.connTo(m) // starts to connect, if the member is new
	return askForReport(m, &peerpb.ReportRequest{History: history}, func(ask unaryCall) error { return p.shared(ctx, m, ask) })
}

// askForReport sends a request for a report, on the connection that the given function chooses.
func askForReport(m membership.Member, req *peerpb.ReportRequest, onConnection func(unaryCall) error) ([]byte, error) {
	var r *peerpb.ReportResponse
	err := onConnection(func(ctx context.Context, cc *grpc.ClientConn) (err error) {
		r, err = peerpb.NewPeerClient(cc).Report(ctx, req, grpc.MaxCallRecvMsgSize(maxReport))
		return err
	})
	switch status.Code(err) {
	case codes.OK:
		return r.Json, nil
	case codes.Unimplemented:
		return nil, errors.ErrUnsupported
	case codes.DeadlineExceeded, codes.Unavailable:
		return nil, errors.New("no answer at " + m.Peer)
	}
	return nil, errors.New(status.Convert(err).Message())
}
