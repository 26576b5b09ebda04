package httpapi

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/front/gate"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func identity(t testing.TB, c gate.IdentityConfig) *gate.Identity {
	t.Helper()
	id, err := gate.NewIdentity(c)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

func config(c *fronttest.Counters) Config {
	return Config{Checker: fronttest.Node(c), Limits: c, Now: c.Now, Rand: func() float64 { return 0 }}
}
