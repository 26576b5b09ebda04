package consequence

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/text/spelling"
	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/limit"
)

// A LimitInCode is a limit that an application has sent with a customer's requests.
type LimitInCode struct {
	Name    string
	Limit   int64 // with the customer's raises
	OfStore bool  // the cluster only counts, and the application's library enforces the limit
	// OfOtherKey reports that the customer is only the client of the requests, whose key a raise has to name.
	OfOtherKey bool
}

// UsedLimits has the limits in code that a raise may be meant for.
type UsedLimits struct {
	// OfCustomer has those that the raise's customer has used. It is empty for a raise for everyone.
	OfCustomer []LimitInCode
	// Names has the names of those that any client has used in the last minute.
	Names []string
	// OfEveryone is the limit that a raise for everyone names, with the number that most clients have. It is zero if
	// that is unknown.
	OfEveryone LimitInCode
}

// named returns the customer's limits with a name.
func (u UsedLimits) named(name string) []LimitInCode {
	return slices.DeleteFunc(slices.Clone(u.OfCustomer), func(l LimitInCode) bool { return l.Name != name })
}

func (u UsedLimits) allNames() []string {
	names := slices.Clone(u.Names)
	for _, l := range u.OfCustomer {
		names = append(names, l.Name)
	}
	return names
}

// lacksNamespace reports whether a name is in use only with a namespace before it.
func (u UsedLimits) lacksNamespace(name string) bool {
	names := u.allNames()
	return !slices.Contains(names, name) && slices.ContainsFunc(names, func(full string) bool { return isInNamespace(full, name) })
}

func isInNamespace(full, name string) bool { return strings.HasSuffix(full, ":"+name) }

func (r *Report) refuse(format string, args ...any) { r.Refusal = fmt.Sprintf(format, args...) }

// checkLimitOfEveryone describes a raise for everyone.
func (r *Report) checkLimitOfEveryone(is *rules.Raise, used UsedLimits) {
	name := clip(is.Rule)
	switch {
	case used.lacksNamespace(is.Rule):
		r.refuse("No limit in code is named %q.%s", name, suggestion(is.Rule, used.allNames()))
	case !slices.Contains(used.Names, is.Rule):
		r.warn("No limit in code named %q was used in the last minute.%s The raise has no effect until your code uses a limit with this name.",
			name, suggestion(is.Rule, used.allNames()))
	case used.OfEveryone.OfStore:
		r.refuse("%q is a dry run, or the limit of a store, which your application's library enforces. Raise it in your code.", name)
	case is.Burst == 0 && used.OfEveryone.Limit >= is.Limit:
		r.warn("The raise does not help most clients, whose limit is already %s.", humanize.Comma(used.OfEveryone.Limit))
	default:
		r.say("The raise applies to all clients of the limit in code %q. A client whose limit is higher keeps that limit.", name)
	}
}

// checkLimitInCode describes a customer's raise that names no rule.
func (r *Report) checkLimitInCode(set *rules.Set, was, is *rules.Raise, used UsedLimits) {
	name := clip(is.Rule)
	named := used.named(is.Rule)
	if used.lacksNamespace(is.Rule) {
		r.refuseWithoutNamespace(is.Rule, used)
		return
	}
	i := slices.IndexFunc(named, func(l LimitInCode) bool { return !l.OfStore })
	switch {
	case len(named) == 0:
		r.warn("No rule is named %q, and no usage of such a limit in code was found for %s.%s The raise has no effect until your code uses a limit with this name.",
			name, customerOf(is), suggestion(is.Rule, append(ruleNames(set), used.allNames()...)))
	case i < 0:
		r.refuseStore(name)
	case !slices.ContainsFunc(named, func(l LimitInCode) bool { return !l.OfStore && !l.OfOtherKey }):
		r.refuse("%q counts this client under another key. Give that key, or raise the limit on the client's page of the dashboard.", name)
	case was == nil && is.Burst == 0 && named[i].Limit > is.Limit: // a replaced raise may be the cause of the higher limit
		r.warn("The raise has no effect now, because the limit in code is already %s.", humanize.Comma(named[i].Limit))
	default:
		r.say("The raise applies to the limit in code %q. If the code asks for more, its limit applies.", name)
	}
}

func (r *Report) refuseStore(name string) {
	r.refuse("%q is the limit of a store, which your application's library enforces. Raise it in your code, or reset the customer's usage.", name)
}

// refuseWithoutNamespace refuses a customer's raise whose name lacks its namespace. It does not suggest a store's
// limit, which would be refused too.
func (r *Report) refuseWithoutNamespace(name string, used UsedLimits) {
	meant := slices.DeleteFunc(slices.Clone(used.OfCustomer), func(l LimitInCode) bool { return !isInNamespace(l.Name, name) })
	if len(meant) > 0 && !slices.ContainsFunc(meant, func(l LimitInCode) bool { return !l.OfStore }) {
		r.refuseStore(clip(meant[0].Name))
		return
	}
	r.refuse("No rule or limit in code is named %q.%s", clip(name), suggestion(name, used.allNames()))
}

// minSimilarity is how similar a name must be to be worth suggesting.
const minSimilarity = 0.5

func ruleNames(set *rules.Set) (names []string) {
	for rule := range set.SampleRules() {
		names = append(names, rule.Name)
	}
	return names
}

// suggestion returns a space and a sentence with the known names that an unknown name may stand for, or "" if there are none.
func suggestion(unknown string, known []string) string {
	slices.Sort(known)
	known = slices.Compact(known)
	var namespaced []string
	for _, name := range known {
		if isInNamespace(name, unknown) && len(namespaced) < maxLines {
			namespaced = append(namespaced, strconv.Quote(clip(name)))
		}
	}
	if len(namespaced) > 0 {
		return fmt.Sprintf(" Write the name with its namespace: %s.", strings.Join(namespaced, " or "))
	}
	whole := strings.ToLower(unknown)
	_, withoutTier, _ := strings.Cut(whole, "/")
	nearest, best := "", minSimilarity
	for _, name := range known {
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
	case is.Everyone:
		return
	case is.Account != "":
		req = limit.ForAccount(is.Account)
	case is.IP != "":
		req.IP, _ = address.Parse(is.IP)
	}
	switch set.Lists().Listing(&req, now).Kind {
	case rules.BlockedEntity:
		r.warn("The raise has no effect while %s is banned.", customerOf(is))
	case rules.ExemptEntity:
		r.warn("The raise has no effect while %s is exempt from all limits.", customerOf(is))
	}
}
