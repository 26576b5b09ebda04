package engine_test

import (
	"testing"

	"github.com/ringlimit/ringlimit/internal/engine"
	"github.com/ringlimit/ringlimit/internal/usage"
	"github.com/ringlimit/ringlimit/limit"
)

func TestCallerLimitsCanBeUnavailableToAView(t *testing.T) {
	e := engine.NewEngine()
	req := limit.Request{Key: "k", Limit: engine.LoginLimit()}
	if _, err := e.Check(t.Context(), req); err != nil {
		t.Fatal(err)
	}
	e.RefuseCallerLimits()
	_, err := usage.New(usage.Config{ViewConfig: e.ViewConfig()}).Reset(t.Context(), req, "")
	engine.ExpectRefusal(t, err, "limit", "caller_limits: false")
}
