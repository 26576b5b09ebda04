package httpfront

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/limit"
)

// A gRPC client gets a refusal of the middleware as a gRPC status. Otherwise it would take the
// server for unavailable, and try again at once.
func TestRefusedGRPCCall(t *testing.T) {
	for name, test := range map[string]struct {
		verdict limit.Verdict
		keys    []string
		code    codes.Code
		retry   time.Duration
	}{
		"a limit":            {limit.Verdict{Rule: fronttest.PerMinute(t, 3).Public(), Limit: 3, RetryAfter: 5500 * time.Millisecond}, nil, codes.ResourceExhausted, 6 * time.Second},
		"for good":           {limit.Verdict{Rule: fronttest.PerMinute(t, 3).Public(), Limit: 3, Reason: limit.CostExceedsLimit}, nil, codes.ResourceExhausted, 0},
		"nobody to be asked": {limit.Verdict{Rule: fronttest.PerMinute(t, 3).Public(), Reason: limit.Unavailable}, nil, codes.Unavailable, time.Second},
		"two keys":           {limit.Verdict{}, []string{"x-api-key", "a", "x-api-key", "b"}, codes.InvalidArgument, 0},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := config(fronttest.Limited(t, 3))
			cfg.Checker = fronttest.Says{Verdict: test.verdict}
			err := call(t, Middleware(cfg)(http.NotFoundHandler()), test.keys...)
			st := status.Convert(err)
			if st.Code() != test.code || st.Message() == "" || strings.Contains(st.Message(), "%") {
				t.Errorf("%v", err)
			}
			var retry time.Duration
			for _, d := range st.Details() {
				retry = d.(*errdetails.RetryInfo).RetryDelay.AsDuration()
			}
			if retry != test.retry {
				t.Errorf("told to come back after %v, want %v", retry, test.retry)
			}
		})
	}
}

// call calls h by gRPC over HTTP/2.
func call(t *testing.T, h http.Handler, metadatas ...string) error {
	server := httptest.NewUnstartedServer(h)
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	defer server.Close()
	conn, err := grpc.NewClient("passthrough:///"+server.Listener.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	ctx := metadata.AppendToOutgoingContext(t.Context(), metadatas...)
	return conn.Invoke(ctx, "/shop.Orders/Place", &emptypb.Empty{}, &emptypb.Empty{})
}

// gRPC-Web reads the same status from the headers. A gateway always gets a 429, whatever
// protocol the client uses, because it has to understand the response itself.
func TestRefusedCallsOverHTTP1(t *testing.T) {
	cfg := config(fronttest.Limited(t, 0))
	for kind, want := range map[string]int{"application/grpc-web+proto": 200, "application/grpc": 200, "application/json": 429} {
		lines := []string{"Content-Type: " + kind}
		w := fronttest.Do(Middleware(cfg)(http.NotFoundHandler()), fronttest.From("192.0.2.1:1", "POST", "/shop.Orders/Place", lines...))
		if w.Code != want || want == 200 && (w.Header().Get("Content-Type") != kind || w.Header().Get("Grpc-Status") != "8" || w.Body.Len() > 0) {
			t.Errorf("%s: %d %v %s", kind, w.Code, w.Header(), w.Body)
		}
		if w := fronttest.Do(NewAPI(cfg), fronttest.From("192.0.2.1:1", "POST", "/v1/authorize", lines...)); w.Code != 429 {
			t.Errorf("/v1/authorize, %s: %d", kind, w.Code)
		}
	}
}
