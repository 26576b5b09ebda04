package envoyfront

import (
	"bytes"
	"context"
	"net/http"
	"net/url"
	"testing"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/front/access"
)

// A request is read whatever bytes its value has, and no message makes the reader panic.
func FuzzUnmarshal(f *testing.F) {
	f.Add([]byte("/café/\xe9"))
	f.Add([]byte("\x12\x03\x0a\x09\x12"))
	f.Fuzz(func(t *testing.T, value []byte) {
		var in rls.RateLimitRequest
		_ = unmarshal(value, &in)
		message := value
		for _, field := range []protowire.Number{2, 1, 2} {
			message = protowire.AppendBytes(protowire.AppendTag(nil, field, protowire.BytesType), message)
		}
		if err := unmarshal(append(message, 3<<3, 7), &in); err != nil || in.HitsAddend != 7 {
			t.Fatalf("%v, %v", &in, err)
		}
		got := in.Descriptors[0].Entries[0].Value
		if back, _ := url.PathUnescape(got); !bytes.Contains(value, []byte("%")) && back != string(value) {
			t.Errorf("%q is read as %q", value, got)
		}
	})
}

func TestEscapingAllocatesOnce(t *testing.T) {
	message := bytes.Repeat([]byte{0xff}, 100_000)
	for _, field := range []protowire.Number{2, 1, 2} {
		message = protowire.AppendBytes(protowire.AppendTag(nil, field, protowire.BytesType), message)
	}
	var in rls.RateLimitRequest
	allocations := testing.AllocsPerRun(1, func() { _ = unmarshal(message, &in) })
	if got := len(in.Descriptors[0].Entries[0].Value); got != 300_000 || allocations > 20 {
		t.Errorf("the value has %d bytes, and took %.0f allocations", got, allocations)
	}
}

// registrar keeps the handler of the service's only method.
type registrar struct{ handler grpc.MethodHandler }

func (r *registrar) RegisterService(desc *grpc.ServiceDesc, _ any) {
	r.handler = desc.Methods[0].Handler
}

func TestARefusedCallerGetsADenialExceptInShadowMode(t *testing.T) {
	refuse := func(context.Context, access.Right) error {
		return front.NewProblem(http.StatusUnauthorized, "", "wrong token")
	}
	read := func(any) error {
		t.Error("the message was read")
		return nil
	}
	for shadow, want := range map[bool]rls.RateLimitResponse_Code{false: rls.RateLimitResponse_OVER_LIMIT, true: rls.RateLimitResponse_OK} {
		s := service(t, Config{Allow: refuse, Shadow: shadow})
		var r registrar
		s.Register(&r)
		out, err := r.handler(s, t.Context(), read, nil)
		if err != nil || out.(*rls.RateLimitResponse).OverallCode != want {
			t.Errorf("shadow mode %v: %v, %v; want %v", shadow, out, err, want)
		}
	}
}
