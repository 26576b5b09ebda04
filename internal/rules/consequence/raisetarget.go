package consequence

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/ringlimit/ringlimit/internal/base/address"
	"github.com/ringlimit/ringlimit/internal/base/spelling"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

// A LimitInCode is a limit that an application has sent with a customer's requests.
type LimitInCode struct {
	Name    string
	Limit   int64 // with the customer's raises
	OfStore bool  // the cluster only counts, and the application's library enforces the limit
}

// checkLimitInCode describes a raise that names no rule. used has the limits in code that the customer has used.
func (r *Report) checkLimitInCode(set *rules.Set, was, is *rules.Raise, used []LimitInCode) {
	name := clip(is.Rule)
	named := slices.DeleteFunc(slices.Clone(used), func(l LimitInCode) bool { return l.Name != is.Rule })
	i := slices.IndexFunc(named, func(l LimitInCode) bool { return !l.OfStore })
	switch {
	case len(named) == 0:
		r.warn("No rule is named %q, and no usage of such a limit in code was found for %s.%s The raise has no effect until your code uses a limit with this name.",
			name, customerOf(is), suggestion(set, is.Rule, used))
	case i < 0:
		r.warn("The raise has no effect, because %q is the limit of a store, which your application's library enforces. Raise it in your code, or reset the customer's usage.", name)
	case was == nil && is.Burst == 0 && named[i].Limit > is.Limit: // a replaced raise may be the cause of the higher limit
		r.warn("The raise has no effect now, because the limit in code is already %s.", humanize.Comma(named[i].Limit))
	default:
		r.say("The raise applies to the limit in code %q. If the code asks for more, its limit applies.", name)
	}
}

// minSimilarity is how similar a name must be to be worth suggesting.
const minSimilarity = 0.5

// suggestion returns a space and a sentence with the name that is most similar to an unknown name, or "" if none is similar.
func suggestion(set *rules.Set, unknown string, used []LimitInCode) string {
	var known []string
	for rule := range set.Rules() {
		known = append(known, rule.Name)
	}
	for _, l := range used {
		known = append(known, l.Name)
	}
	slices.Sort(known)
	whole := strings.ToLower(unknown)
	_, withoutTier, _ := strings.Cut(whole, "/")
	nearest, best := "", minSimilarity
	for _, name := range slices.Compact(known) {
		lower := strings.ToLower(name)
		similarity := max(spelling.Similarity(whole, lower), spelling.Similarity(withoutTier, lower))
		if similarity > best && name != unknown { // it may be the name of another client's own rule
			nearest, best = name, similarity
		}
	}
	if nearest == "" {
		return ""
	}
	return fmt.Sprintf(" The nearest name is %q.", clip(nearest))
}

// checkLists warns if the requests of a raise's customer never reach a limit.
func (r *Report) checkLists(set *rules.Set, is *rules.Raise, now time.Time) {
	req := limit.Request{Key: is.Client}
	switch {
	case is.Account != "":
		req = limit.ForAccount(is.Account)
	case is.IP != "":
		req.IP, _ = address.Parse(is.IP)
	}
	switch set.Listing(&req, now).Kind {
	case rules.BlockedEntity:
		r.warn("The raise has no effect while %s is banned.", customerOf(is))
	case rules.ExemptEntity:
		r.warn("The raise has no effect while %s is exempt from all limits.", customerOf(is))
	}
}
