package httpfront

import (
	"net/http"
	"testing"

	"go.uber.org/goleak"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/front/httpapi"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func identity(t testing.TB, c IdentityConfig) *Identity {
	t.Helper()
	id, err := NewIdentity(c)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

func config(c *fronttest.Counters) Config {
	return Config{Checker: c, Now: c.Now, Rand: func() float64 { return 0 }}
}

// NewAPI returns the HTTP API of a node with a middleware's settings, for the tests that compare the two.
func NewAPI(cfg Config) http.Handler {
	return httpapi.New(httpapi.Config{
		Checker:      fronttest.Node(cfg.Checker),
		Identity:     (*gate.Identity)(cfg.Identity),
		MaxRetryWait: cfg.MaxRetryWait,
		Logger:       cfg.Logger,
		Now:          cfg.Now,
		Rand:         cfg.Rand,
	})
}
