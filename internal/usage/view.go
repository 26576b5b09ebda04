// Package usage is the one view of what customers have used. Usage reports, lookups, the export, resets and quota
// events all get their figures here, so they agree with each other and with the next check.
//
// A customer is a key, an account or an IP address; see [status.Subject]. A row is one limit of a customer, with the
// figures that the owner of its counter reports. There are two ways to a row:
//
//   - From a customer to its counters. The rules are matched as for a check, but on all routes, in all tiers that the
//     customer may have used, and under all its names. For an operator, a search of the cluster adds what the rules cannot
//     tell: limits in code, the values that the customer's requests had, and the tier that they named. Reports, lookups
//     and resets do this.
//   - From a counter to its customer. The counter's name becomes a request, which is matched to find the limit that
//     applies today. The export and quota events do this.
//
// Nothing but a reset changes a counter.
package usage

import (
	"context"
	"net/http"
	"slices"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/engine"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/internal/usage/search"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// A Lister calls visit with every counter of a cluster; see package listing.
type Lister func(ctx context.Context, visit func(*listing.Page) error) error

// Config holds the parts that a View uses.
type Config struct {
	engine.ViewConfig

	// Search finds the counters of a customer. After an error, its result has the counters that it did find.
	Search func(context.Context, *search.Query) (search.Result, error)
	// Aliases returns what the nodes remember about the counters of stores. It may be nil.
	Aliases func(context.Context) search.AliasesByCounter
	// Cluster is nil if one table has all counters.
	Cluster *Cluster
	// Bans returns the bans behind an entry of the list blocked. It may be nil.
	Bans func(rules.EntityName) []lists.Ban
	// ListEntry returns the body and the entity tag of an entry of the list blocked. It may be nil.
	ListEntry func(rules.EntityName) (body []byte, etag string, ok bool)
	// Raise returns the raise with a name, unless it has ended. It may be nil.
	Raise func(name string) (status.Raise, bool)
	// Recent returns the cluster's recent denials and changes. It may be nil.
	Recent func(context.Context) status.Recent
}

// A View reads and empties the counters of customers. It is safe for concurrent use.
type View struct{ cfg Config }

// New returns a View.
func New(cfg Config) *View { return &View{cfg: cfg} }

// checkNamer returns an error if the client is counted under a hash that cannot be computed yet.
func (v *View) checkNamer(req *limit.Request) error {
	if v.cfg.Namer != nil && req.Secret && !v.cfg.NamerReady() {
		return front.NewProblem(http.StatusServiceUnavailable, "", "the node cannot hash keys yet; try again, or try another node")
	}
	return nil
}

// useRegionShare replaces a global limit by this region's share of it.
func (v *View) useRegionShare(call *owner.Call) {
	if call.Rule.Scope == limit.ScopeGlobal && v.cfg.RegionShare != nil {
		call.Rule = v.cfg.RegionShare(call.Rule)
	}
}

func appendNew[T comparable](list []T, item T) []T {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}

// distinct removes the items that are equal to an earlier one, in place.
func distinct[T comparable](list []T) []T {
	seen := make(map[T]bool, len(list))
	return slices.DeleteFunc(list, func(item T) bool {
		isRepeated := seen[item]
		seen[item] = true
		return isRepeated
	})
}
