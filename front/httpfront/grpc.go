package httpfront

import (
	"cmp"
	"encoding/base64"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"google.golang.org/genproto/googleapis/rpc/code"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/front/gate"
)

// isGRPC reports whether this is a call by gRPC or gRPC-Web, with any encoding.
func isGRPC(h http.Header) bool { return strings.HasPrefix(h.Get("Content-Type"), "application/grpc") }

// mayBeFailedRPC reports whether a response with status 200 may be that of a failed call. gRPC reports the
// result in a trailer. gRPC-Web and Connect's streams report it in the body, which the middleware does not read.
func mayBeFailedRPC(response http.Header) bool {
	if !isGRPC(response) {
		return strings.HasPrefix(response.Get("Content-Type"), "application/connect+")
	}
	status := headerOrTrailer(response, "Grpc-Status")
	return len(status) != 1 || status[0] != "0"
}

// writeGRPC responds to a gRPC call with p, in headers only. Without a gRPC status, clients
// would take a 429 for UNAVAILABLE, and many retry that at once.
func (l *Limiter) writeGRPC(w http.ResponseWriter, r *http.Request, p *front.Problem, a *gate.Admission) {
	h := w.Header()
	l.setPushback(h, r, p, &a.Verdict)
	st := grpcStatusOf(p, h)
	h.Set("Content-Type", r.Header.Get("Content-Type"))
	h.Set("Cache-Control", "no-store")
	h.Set("Grpc-Status", strconv.Itoa(int(st.Code)))
	h.Set("Grpc-Message", url.PathEscape(st.Message))
	if details, err := proto.Marshal(st); err == nil {
		h.Set("Grpc-Status-Details-Bin", base64.RawStdEncoding.EncodeToString(details))
	}
	w.WriteHeader(http.StatusOK)
}

// grpcStatusOf returns the status for a response with that body and those headers.
func grpcStatusOf(p *front.Problem, h http.Header) *status.Status {
	st := &status.Status{
		Code:    int32(grpcCodeOf(p.Status)),
		Message: strings.ToValidUTF8(cmp.Or(p.Detail, p.Title), "\uFFFD"), // it may quote the client
	}
	if seconds, err := strconv.ParseInt(h.Get("Retry-After"), 10, 64); err == nil {
		if retry, err := anypb.New(&errdetails.RetryInfo{RetryDelay: &durationpb.Duration{Seconds: seconds}}); err == nil {
			st.Details = append(st.Details, retry)
		}
	}
	return st
}

func grpcCodeOf(status int) code.Code {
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
