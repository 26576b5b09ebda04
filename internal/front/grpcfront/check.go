package grpcfront

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/limit"
)

// verdictBytes is enough for most verdicts.
const verdictBytes = 128

// readCheck reads and completes a check.
func (s *Server) readCheck(ask string, c *wire.Check) error {
	return s.complete(c, wire.ReadCheck(ask, c))
}

func (s *Server) readRefund(ask string, c *wire.Check) error {
	return s.complete(c, wire.ReadRefund(ask, c))
}

// complete checks the key, and replaces the address by its network.
func (s *Server) complete(c *wire.Check, err error) error {
	if err != nil {
		return err
	}
	if c.Key == "" {
		return &limit.InputError{Field: "key", Problem: "is missing or empty; it must name who is limited"}
	}
	return s.readAddresses(c)
}

func (s *Server) readAddresses(c *wire.Check) (err error) {
	if c.IP != "" {
		c.Request.IP, err = respond.ParseIP("ip", c.IP)
		requests.MaskIP(&c.Request, s.cfg.Network(c.Request.IP))
	}
	if err == nil && c.FullIP != "" {
		c.Request.FullIP, err = respond.ParseIP("full_ip", c.FullIP)
	}
	return err
}

func (s *Server) check(ctx context.Context, ask string) (wire.Final, error) {
	var c wire.Check
	if err := s.readCheck(ask, &c); err != nil {
		return nil, err
	}
	v, explanation, err := backend.Check(ctx, s.cfg.Checker, &c.Request, c.Explain)
	if err != nil {
		return nil, err
	}
	out := wire.AppendVerdict(make([]byte, 0, verdictBytes), &v, s.cfg.Now(), nil)
	return wire.AppendExplanation(out, explanation), nil
}

func (s *Server) refund(ctx context.Context, ask string) (wire.Final, error) {
	var c wire.Check
	if err := s.readRefund(ask, &c); err != nil {
		return nil, err
	}
	v, err := s.refundRequest(ctx, &c)
	if err != nil {
		return nil, err
	}
	return wire.AppendVerdict(make([]byte, 0, verdictBytes), &v, s.cfg.Now(), nil), nil
}

// refundRequest trusts the client about which limits have charged the check.
func (s *Server) refundRequest(ctx context.Context, c *wire.Check) (limit.Verdict, error) {
	if c.Only == nil {
		v, err := s.cfg.Checker.Refund(ctx, c.Request)
		return v, respond.RefundFailure(err)
	}
	charged := make([]limit.Verdict, len(c.Only))
	for i, r := range c.Only {
		charged[i] = limit.Verdict{Allowed: true, Source: limit.SourceOwner, Rule: r.Public()}
	}
	v, err := s.cfg.Checker.RefundCharged(ctx, c.Request, limit.Combine(charged))
	return v, respond.RefundFailure(err)
}

// failure translates an error as [respond.ProblemOf] does. It logs errors whose text the client
// does not see.
func (s *Server) failure(err error) *wire.Error {
	_, refund := errors.AsType[*limit.RefundError](err)
	switch {
	case refund: // in any case, also if the context ended
	case errors.Is(err, context.Canceled):
		return &wire.Error{Code: codes.Canceled, Message: "the call was cancelled before it was decided"}
	case errors.Is(err, context.DeadlineExceeded):
		return &wire.Error{Code: codes.DeadlineExceeded, Message: "the call ended before it was decided"}
	case errors.Is(err, requests.ErrNoHold):
		return &wire.Error{Code: codes.NotFound, Message: requests.ErrNoHold.Error()}
	}
	p := respond.ProblemOf(err)
	f := &wire.Error{
		Code:    codes.Internal, // the texts below may quote the client, and were cut
		Message: strings.ToValidUTF8(p.Detail, "\uFFFD"),
		Field:   strings.ToValidUTF8(p.Field, "\uFFFD"),
	}
	switch p.Status {
	case http.StatusBadRequest:
		f.Code = codes.InvalidArgument
	case http.StatusUnauthorized:
		f.Code = codes.Unauthenticated
	case http.StatusForbidden:
		f.Code = codes.PermissionDenied
	case http.StatusFailedDependency: // clients would repeat an unavailable call
		f.Code = codes.FailedPrecondition
	case http.StatusNotImplemented:
		f.Code = codes.Unimplemented
	case http.StatusServiceUnavailable:
		f.Code = codes.Unavailable
	default:
		s.cfg.Logger.Error("check failed", "error", err)
	}
	return f
}

// status is like failure, for an error that ends a whole call.
func (s *Server) status(err error) error {
	f := s.failure(err)
	st := status.New(f.Code, f.Message)
	if f.Code != codes.InvalidArgument {
		return st.Err()
	}
	bad := &errdetails.BadRequest{FieldViolations: []*errdetails.BadRequest_FieldViolation{{
		Field: f.Field, Description: f.Message,
	}}}
	detailed, err := st.WithDetails(bad)
	if err != nil {
		return st.Err()
	}
	return detailed.Err()
}
