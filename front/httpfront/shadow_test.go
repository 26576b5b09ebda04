package httpfront

import (
	"log/slog"
	"net/http"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/limit"
)

func TestADryRunPassesRequestsThatItCannotIdentify(t *testing.T) {
	for name, headers := range map[string][]string{
		"no key":         nil,
		"two keys":       {"X-Key: a", "X-Key: b"},
		"two tiers":      {"X-Key: a", "X-Tier: free", "X-Tier: gold"},
		"two attributes": {"X-Key: a", "X-Org: x", "X-Org: y"},
	} {
		for _, shadow := range []bool{false, true} {
			cfg := config(fronttest.Limited(t, 5))
			cfg.Logger = slog.New(slog.DiscardHandler)
			cfg.Identity = identity(t, IdentityConfig{
				Key: []string{"header:X-Key"}, Tier: "X-Tier", Attributes: map[string]string{"org": "header:X-Org"},
				TrustedProxies: []string{"10.0.0.0/8"},
			})
			cfg.Request = func(_ *http.Request, req *limit.Request) error {
				req.Limit = &limit.CallerLimit{Name: "api", Limit: 5, Window: time.Minute, Shadow: shadow}
				return nil
			}
			w := fronttest.Do(Middleware(cfg)(http.NotFoundHandler()), fronttest.From("10.0.0.1:1", http.MethodGet, "/", headers...))
			if passed := w.Code == http.StatusNotFound; passed != shadow {
				t.Errorf("%s, shadow %v: the status is %d", name, shadow, w.Code)
			}
		}
	}
}
