// Package grpcstatus says the refusal of a limited call in the words of gRPC.
package grpcstatus

import (
	"cmp"
	"net/http"
	"strconv"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/code"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/ringlimit/ringlimit/front"
)

// Of returns the status for a response with that body and those headers.
func Of(p *front.Problem, h http.Header) *status.Status {
	st := &status.Status{
		Code:    int32(codeOf(p.Status)),
		Message: strings.ToValidUTF8(cmp.Or(p.Detail, p.Title), "\uFFFD"), // it may quote the client
	}
	if seconds, err := strconv.ParseInt(h.Get("Retry-After"), 10, 64); err == nil {
		if retry, err := anypb.New(&errdetails.RetryInfo{RetryDelay: &durationpb.Duration{Seconds: seconds}}); err == nil {
			st.Details = append(st.Details, retry)
		}
	}
	return st
}

func codeOf(status int) code.Code {
	switch status {
	case http.StatusTooManyRequests:
		return code.Code_RESOURCE_EXHAUSTED
	case http.StatusBadRequest:
		return code.Code_INVALID_ARGUMENT
	case http.StatusUnauthorized:
		return code.Code_UNAUTHENTICATED
	case http.StatusForbidden:
		return code.Code_PERMISSION_DENIED
	case http.StatusServiceUnavailable:
		return code.Code_UNAVAILABLE
	}
	return code.Code_INTERNAL
}
