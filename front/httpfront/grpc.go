package httpfront

import (
	"encoding/base64"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/front/grpcstatus"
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
	st := grpcstatus.Of(p, h)
	h.Set("Content-Type", r.Header.Get("Content-Type"))
	h.Set("Cache-Control", "no-store")
	h.Set("Grpc-Status", strconv.Itoa(int(st.Code)))
	h.Set("Grpc-Message", url.PathEscape(st.Message))
	if details, err := proto.Marshal(st); err == nil {
		h.Set("Grpc-Status-Details-Bin", base64.RawStdEncoding.EncodeToString(details))
	}
	w.WriteHeader(http.StatusOK)
}
