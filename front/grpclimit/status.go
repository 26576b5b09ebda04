package grpclimit

import (
	"context"
	"net/http"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/front/httpfront"
)

// statusOf returns the HTTP status that stands for a handler's result.
func statusOf(ctx context.Context, err error) int {
	result, hasCode := status.FromError(err)
	if !hasCode {
		return httpfront.StatusUnknown // an outer interceptor may still give the error a code
	}
	_, hasDeadline := ctx.Deadline()
	if hasDeadline && result.Code() == codes.DeadlineExceeded {
		return httpfront.StatusUnknown // a client can cause this error with a short deadline
	}
	return statusOfCode(result.Code())
}

// statusOfCode follows the comments in google/rpc/code.proto.
func statusOfCode(code codes.Code) int {
	const clientClosedRequest = 499
	switch code {
	case codes.OK:
		return http.StatusOK
	case codes.InvalidArgument, codes.FailedPrecondition, codes.OutOfRange:
		return http.StatusBadRequest
	case codes.Unauthenticated:
		return http.StatusUnauthorized
	case codes.PermissionDenied:
		return http.StatusForbidden
	case codes.NotFound:
		return http.StatusNotFound
	case codes.AlreadyExists, codes.Aborted:
		return http.StatusConflict
	case codes.ResourceExhausted:
		return http.StatusTooManyRequests
	case codes.Canceled:
		return clientClosedRequest
	case codes.Unimplemented:
		return http.StatusNotImplemented
	case codes.Unavailable:
		return http.StatusServiceUnavailable
	case codes.DeadlineExceeded:
		return http.StatusGatewayTimeout
	default:
		return http.StatusInternalServerError
	}
}
