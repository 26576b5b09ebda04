package usage

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/status"
)

// addDecision says what the client's next request gets, and why. The lookup must have its limits and blocks.
func (v *View) addDecision(found *status.Lookup, set *rules.Set, client *clientState) {
	for i := range client.rows {
		if r := &client.rows[i]; r.denies() {
			found.Reasons = append(found.Reasons, limitReason(r, &found.Limits[i]))
		}
	}
	next := v.nextRequest(set, client)
	found.Reasons = append(found.Reasons, next.missing...)

	partly := len(found.Blocks) > 0 || slices.ContainsFunc(client.rows, func(r row) bool { return r.denies() && !r.inactive })
	unanswered := slices.ContainsFunc(client.rows, func(r row) bool { return r.unanswered && r.Tier == "" })
	switch {
	case client.listing.Kind == rules.BlockedEntity, next.deniedInAllTiers:
		found.State = status.CustomerDenied
	case unanswered, next.deniedInSomeTier, len(next.missing) > 0:
		found.State = status.CustomerUnknown
	case partly:
		found.State = status.CustomerPartlyDenied
	default:
		found.State = status.CustomerAllowed
	}
}

// A forecast is what the limits say about the request of a lookup. If the plan is known, there is only one tier.
type forecast struct {
	deniedInAllTiers bool
	deniedInSomeTier bool
	missing          []status.Reason // rules that deny the request unless a gateway adds its account
}

func (v *View) nextRequest(set *rules.Set, client *clientState) (f forecast) {
	if client.listing.Kind == rules.ExemptEntity {
		return forecast{}
	}
	tiers := []string{client.req.Tier}
	for _, r := range client.rows {
		if r.planUnknown {
			tiers = appendNew(tiers, r.Tier)
		}
	}
	f.deniedInAllTiers = true
	req := client.req
	m := v.cfg.NewMatches()
	for _, req.Tier = range tiers {
		_ = set.Match(&req, &m) // no error: the request was matched in this tier
		denied := slices.ContainsFunc(client.rows, func(r row) bool { return r.isInCode() && r.denies() })
		for _, w := range m.Winners {
			denied = denied || slices.ContainsFunc(client.rows, func(r row) bool { return r.isOf(&w) && r.denies() })
			if w.Missing == counter.ByAccount && !w.Rule.Shadow {
				f.missing = appendNew(f.missing, missingReason(&w))
			}
		}
		f.deniedInAllTiers = f.deniedInAllTiers && denied
		f.deniedInSomeTier = f.deniedInSomeTier || denied
	}
	return f
}

// isOf reports whether this is the row of a limit of a request.
func (r *row) isOf(w *match.Winner) bool {
	return bytes.Equal(r.winner.Counter, w.Counter) && r.winner.Rule.FullName() == w.Rule.FullName()
}

func missingReason(w *match.Winner) status.Reason {
	text := fmt.Sprintf("The key has no account, so the rule %q denies its requests unless they name an account.", w.Rule.Name)
	return status.Reason{Kind: status.ReasonMissing, Rule: w.Rule.Name, Text: text}
}

func limitReason(r *row, l *status.ClientLimit) status.Reason {
	reason := status.Reason{Kind: r.counterState(), Rule: l.Name, Until: l.RetryAt}
	name := limitText(r, l)
	switch {
	case reason.Kind == status.LimitBlocked:
		reason.Text = fmt.Sprintf("%s was exceeded, and blocks the client%s.", name, untilText(l.RetryAt))
	case reason.Kind == status.LimitInUse:
		reason.Text = fmt.Sprintf("%s is held by running requests (%d of %d).", name, r.InUse, r.Limit)
	case r.Limit == 0:
		reason.Text = name + " is 0, so it denies every request."
	default:
		reason.Text = fmt.Sprintf("%s is used up (%d of %d)%s.", name, r.total(), r.Limit, untilText(l.RetryAt))
	}
	switch {
	case r.Tier != "":
		reason.Text += fmt.Sprintf(" This affects only requests that name the tier %q.", r.Tier)
	case r.planUnknown:
		reason.Text += " This affects only requests that name no tier."
	}
	return reason
}

// limitText names a limit at the start of a sentence, such as `The account's limit "tokens" for model "large"`.
func limitText(r *row, l *status.ClientLimit) string {
	text := "The limit"
	switch {
	case r.Shared:
		text = "The shared limit"
	case l.OfAccount:
		text = "The account's limit"
	}
	text += fmt.Sprintf(" %q", l.Name)
	var narrowed []string
	if l.RoutePattern != "" {
		narrowed = append(narrowed, fmt.Sprintf("route %q", l.RoutePattern))
	}
	if l.By != nil {
		narrowed = append(narrowed, describeValues(*l.By)...)
	}
	if narrowed == nil {
		return text
	}
	return text + " for " + strings.Join(narrowed, " and ")
}

// describeValues returns texts like `model "large"` for the other values of a counter.
func describeValues(others map[string]string) (texts []string) {
	for _, label := range slices.Sorted(maps.Keys(others)) {
		texts = append(texts, fmt.Sprintf("%s %q", strings.TrimPrefix(label, counter.ByAttribute), others[label]))
	}
	return texts
}

func untilText(end time.Time) string {
	if end.IsZero() {
		return ""
	}
	return " until " + end.UTC().Format(time.RFC3339)
}
