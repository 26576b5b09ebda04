package admin

import (
	"context"
	"net/http"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/front/adminfront"
	"github.com/ringlimit/ringlimit/limit"
)

// A Checker answers the commands check, reset and usage. A node is a Checker.
type Checker interface {
	front.Checker
	front.Searcher
	front.UsageReporter
	httpfront.Explainer
}

// ServeChecks makes the admin API pass checks, resets and usage reports to checker. api has the other settings of
// their handlers.
func ServeChecks(cfg *adminfront.Config, checker Checker, api httpfront.Config) {
	api.Checker, api.Explainer = checker, checker
	cfg.Checks = httpfront.New(api)
	cfg.Resets = func(by adminfront.Author) http.Handler {
		resets := api
		resets.Checker = authoredResets{checker, by}
		return httpfront.New(resets)
	}
}

// authoredResets names the author of each reset.
type authoredResets struct {
	Checker
	by adminfront.Author
}

func (a authoredResets) ResetWith(ctx context.Context, req front.ResetRequest) (limit.ResetResult, error) {
	req.Author = a.by.String()
	return a.Checker.ResetWith(ctx, req)
}
