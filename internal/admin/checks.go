package admin

import (
	"context"
	"net/http"

	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/front/httpapi"
	"github.com/ringlimit/ringlimit/limit"
)

// ServeChecks makes the admin API pass checks, resets and usage reports to checker. api has the other settings of
// their handlers.
func ServeChecks(cfg *Config, checker backend.Node, api httpapi.Config) {
	api.Checker = checker
	cfg.Checks = httpapi.New(api)
	cfg.Resets = func(by Author) http.Handler {
		resets := api
		resets.Checker = authoredResets{checker, by}
		return httpapi.New(resets)
	}
}

// authoredResets names the author of each reset.
type authoredResets struct {
	backend.Node
	by Author
}

func (a authoredResets) ResetWith(ctx context.Context, req backend.ResetRequest) (limit.ResetResult, error) {
	req.Author = a.by.String()
	return a.Node.ResetWith(ctx, req)
}
