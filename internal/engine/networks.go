package engine

import (
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/usage/search"
	"github.com/ringlimit/ringlimit/limit"
)

// noteNetwork remembers that the rules count a whole IPv6 network under a request's key, which has only the network's
// first address. A limit in code needs no such note, because its counter has an alias.
func (e *Engine) noteNetwork(req *limit.Request, v *limit.Verdict) {
	if v.Rule == nil || !requests.NamesNetwork(req) {
		return
	}
	use := search.AliasUse{
		Counter: search.NetworkNote(req.Key, v.Rule.Name), Client: req.Client,
		UsedUp: v.Remaining == 0, ResetAfter: v.ResetAfter,
	}
	if !v.Allowed { // a shared counter may deny a flood of new networks, which have no usage
		use.ResetAfter = min(use.ResetAfter, time.Minute)
	}
	e.cfg.Aliases.Note(e.cfg.Now(), &use, func() string { return strings.Clone(req.Client) })
}
