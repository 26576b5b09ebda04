package admin

import (
	"context"
	"slices"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// A location says where a request is counted. If its verdict has no rule, no rule counts the request.
type location struct {
	node.Location
	exempt bool // the request matches an entry of exempt
}

// locate finds out where a request is counted, and peeks at its counter. A client may be counted under several names
// and in several tiers. locate shows the counter with the least left, or that of the requested key if none was used.
func (s *server) locate(ctx context.Context, n *node.Node, req limit.Request) (location, error) {
	reader := s.nameReader(n)
	s.setIP(&req, reader)
	if err := checkKey(ctx, n, req); err != nil {
		return location{}, err
	}
	var best location
	for i, reading := range readingsOf(ctx, n, req, reader) {
		at, err := n.Locate(ctx, reading)
		if err != nil {
			return location{}, err
		}
		if i == 0 || leavesLess(&at.Verdict, &best.Verdict) {
			best.Location = at
			best.exempt = at.Verdict.Rule == nil && n.Listing(reading).Kind == rules.ExemptEntity
		}
	}
	if best.Verdict.Allowed && !best.exempt && req.Limit == nil && req.Key != "" {
		if denial, ok := denialInCode(ctx, n, req); ok {
			return location{Location: node.Location{Name: best.Name, Verdict: denial}}, nil
		}
	}
	return best, nil
}

// readingsOf returns a request for each name and tier under which the client may be counted.
func readingsOf(ctx context.Context, n *node.Node, req limit.Request, reader customer.Reader) (readings []limit.Request) {
	if hasHashedEntry(n, req) { // the key is probably a secret, so its hash is shown if neither form was used
		req.Secret = true
		readings = reader.Read(req)
	}
	req.Secret = false // the reader then returns both forms of the key
	readings = append(readings, reader.Read(req)...)
	for _, tier := range otherTiers(ctx, n, req) {
		req.Tier = tier
		readings = append(readings, reader.Read(req)...)
	}
	return readings
}

// hasHashedEntry reports whether the request matches an entry of clients, blocked or exempt by the hash of its key.
func hasHashedEntry(n *node.Node, req limit.Request) bool {
	if n.Rules().EntryOf(req.Key).Name != req.Key {
		return true
	}
	req.Secret = true
	listed := n.Listing(req).Entry.Client
	return listed != "" && listed != req.Key
}

// otherTiers returns the tiers to try for a client, if req has no tier.
func otherTiers(ctx context.Context, n *node.Node, req limit.Request) []string {
	if req.Tier != "" || req.Limit != nil {
		return nil
	}
	found, err := n.Lookup(ctx, req)
	if err != nil {
		return nil
	}
	if found.Tier != rules.DefaultTier { // the counters may have told the lookup this tier
		return []string{found.Tier}
	}
	var tiers []string
	for _, l := range found.Limits {
		if l.Tier != "" && l.State != status.LimitUnavailable {
			tiers = append(tiers, l.Tier)
		}
	}
	return slices.Compact(tiers)
}

// checkKey returns an error if the key looks like a broken address, and the cluster knows no such client.
func checkKey(ctx context.Context, n *node.Node, req limit.Request) error {
	broken := customer.CheckTyped(&req, "add --literal to the command, or literal=true to the query")
	if broken == nil {
		return nil
	}
	found, err := n.Lookup(ctx, req)
	if err == nil && isUnknown(&found) {
		return broken
	}
	return err
}

// leavesLess reports whether v has less of its limit left than w.
func leavesLess(v, w *limit.Verdict) bool {
	switch {
	case v.Rule == nil || w.Rule == nil:
		return v.Rule != nil
	case v.Allowed != w.Allowed:
		return w.Allowed
	}
	return float64(v.Remaining)/float64(max(v.Limit, 1)) < float64(w.Remaining)/float64(max(w.Limit, 1))
}

// denialInCode returns the verdict of a limit in code that denies the client of req, if there is one. The rules do not
// lead to such a limit, so only a lookup finds it.
func denialInCode(ctx context.Context, n *node.Node, req limit.Request) (limit.Verdict, bool) {
	subject := status.Subject{Name: req.Key}
	if req.Literal {
		subject.Kind = status.KeySubject
	}
	found, err := n.FindCustomer(ctx, subject, limit.Request{})
	if err != nil { // the rules still have an answer
		return limit.Verdict{}, false
	}
	for _, l := range found.Limits {
		if l.Origin != status.OriginCode || l.State != status.LimitUsedUp {
			continue
		}
		return limit.Verdict{
			Rule: &limit.Rule{Tier: limit.CallerTier, Name: l.Name}, Source: limit.SourceOwner, Limit: l.Limit,
			RetryAfter: max(0, l.RetryAt.Sub(found.Time)), ResetAfter: max(0, l.ResetAt.Sub(found.Time)),
		}, true
	}
	return limit.Verdict{}, false
}
