package connectlimit

import (
	"context"
	"errors"
	"net/http"

	"connectrpc.com/connect"

	"github.com/ringlimit/ringlimit/front/httpfront"
)

// statusOf returns the HTTP status that stands for a handler's result.
func statusOf(ctx context.Context, err error) int {
	if err == nil {
		return http.StatusOK
	}
	coded, ok := errors.AsType[*connect.Error](err)
	if !ok {
		return httpfront.StatusUnknown
	}
	if _, chosen := ctx.Deadline(); chosen && coded.Code() == connect.CodeDeadlineExceeded {
		return httpfront.StatusUnknown // a client can cause this error with a short deadline
	}
	return statusOfCode(coded.Code())
}

// statusOfCode follows the table in the specification of the Connect protocol.
func statusOfCode(code connect.Code) int {
	const clientClosedRequest = 499
	switch code {
	case connect.CodeInvalidArgument, connect.CodeFailedPrecondition, connect.CodeOutOfRange:
		return http.StatusBadRequest
	case connect.CodeUnauthenticated:
		return http.StatusUnauthorized
	case connect.CodePermissionDenied:
		return http.StatusForbidden
	case connect.CodeNotFound:
		return http.StatusNotFound
	case connect.CodeAlreadyExists, connect.CodeAborted:
		return http.StatusConflict
	case connect.CodeResourceExhausted:
		return http.StatusTooManyRequests
	case connect.CodeCanceled:
		return clientClosedRequest
	case connect.CodeUnimplemented:
		return http.StatusNotImplemented
	case connect.CodeUnavailable:
		return http.StatusServiceUnavailable
	case connect.CodeDeadlineExceeded:
		return http.StatusGatewayTimeout
	}
	return http.StatusInternalServerError
}
