package conformance

import (
	"net/http"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/adapters/echo5limit"
	"github.com/ringlimit/ringlimit/adapters/echolimit"
	"github.com/ringlimit/ringlimit/adapters/fiberlimit"
	"github.com/ringlimit/ringlimit/adapters/ginlimit"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/limiter"
)

func TestDeniedCanRedirect(t *testing.T) {
	const status = http.StatusSeeOther
	plain := func(w http.ResponseWriter, r *http.Request, _ *limit.Verdict) { http.Redirect(w, r, "/wait", status) }
	native := func(w http.ResponseWriter, r *http.Request, v *limit.Verdict) {
		switch {
		case ginlimit.Context(r) != nil:
			ginlimit.Context(r).Redirect(status, "/wait")
		case echolimit.Context(r) != nil:
			echolimit.Context(r).Redirect(status, "/wait")
		case echo5limit.Context(r) != nil:
			echo5limit.Context(r).Redirect(status, "/wait")
		case fiberlimit.Context(r) != nil:
			fiberlimit.Context(r).Redirect().Status(status).To("/wait")
		default:
			plain(w, r, v)
		}
	}
	bothWaysInEachFramework(t, func(t *testing.T, f framework, w way) {
		if f.rpc {
			return
		}
		rl := w.limiter(t)
		for name, denied := range map[string]limiter.Option{"plain": limiter.Denied(plain), "native": limiter.Denied(native)} {
			r, _ := http.NewRequest(http.MethodPost, f.serve(t, succeed, rl.Policy(name, 0, time.Hour, denied).Config())+route, nil)
			got, err := http.DefaultTransport.RoundTrip(r)
			if err != nil {
				t.Fatal(err)
			}
			got.Body.Close()
			expect(t, name, []any{got.StatusCode, got.Header["Location"], got.Header["Ratelimit-Remaining"]}, "[303 [/wait] [0]]")
		}
	})
}
