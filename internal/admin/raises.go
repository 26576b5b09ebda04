package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/adminfront"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/node/rulebook"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/consequence"
	"github.com/ringlimit/ringlimit/internal/rules/hiding"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// ListRaises implements adminfront.Rules.
func (e *Editor) ListRaises() ([]status.Raise, error) {
	n, err := e.get()
	if err != nil {
		return nil, err
	}
	return n.Raises(), nil
}

func raiseDocument(n *node.Node, name string) (adminfront.Document, bool) {
	r, exists := n.Raise(name)
	stored := rules.Raise{
		Client: r.Client, Account: r.Account, IP: r.IP, Everyone: r.Everyone, Rule: r.Rule,
		Limit: r.Limit, Burst: r.Burst, Until: r.Until, Reason: r.Reason, Author: r.Author,
	}
	_, body := stored.Entity()
	return adminfront.Document{Body: body, ETag: r.ETag, Name: r.Entry}, exists
}

// consequencesOfRaise describes a write of a raise. name is the raise's name in the request.
func consequencesOfRaise(n *node.Node, name string, written rulebook.Written) (effects, warnings []string) {
	is := raiseIn(written.Is)
	findUsed := func() consequence.UsedLimits {
		typed := *is // a lookup finds more by the key than by its hash
		typed.Client = hiding.KeyOf(rules.EntityName{Kind: rules.RaiseEntity, Name: name}, nil)
		return usedLimits(n, &typed)
	}
	report := consequence.OfRaise(n.Rules(), raiseIn(written.Was), is, time.Now(), findUsed)
	return report.Effects, report.Warnings
}

// raiseLookupTime bounds the search for limits in code, which delays the response to a write that has succeeded.
const raiseLookupTime = 2 * time.Second

// usedLimits finds the limits in code that a raise may be meant for.
func usedLimits(n *node.Node, r *rules.Raise) (used consequence.UsedLimits) {
	ctx, cancel := context.WithTimeout(context.Background(), raiseLookupTime)
	defer cancel()
	var cluster status.Cluster
	switch {
	case r.Everyone:
		cluster = n.Status(ctx)
		i := slices.IndexFunc(cluster.Refused, func(c status.Client) bool { return c.Rule == inCodePrefix+r.Rule })
		if i >= 0 {
			used.OfCustomer = limitsInCode(ctx, n, cluster.Refused[i].Subject)
		}
	case r.IP != "":
		used.OfCustomer = limitsInCode(ctx, n, status.Subject{Kind: status.AddressSubject, Name: r.IP})
		cluster = n.Status(ctx)
	default:
		used.OfCustomer = limitsInCode(ctx, n, status.Subject{Kind: status.KeySubject, Name: r.Client})
		cluster = n.Status(ctx)
	}
	for _, rule := range cluster.Rules {
		if name, isInCode := strings.CutPrefix(rule.Rule, inCodePrefix); isInCode {
			used.Names = append(used.Names, name)
		}
	}
	return used
}

// inCodePrefix begins the name of a limit in code in a status.
const inCodePrefix = limit.CallerTier + "/"

// limitsInCode returns the limits in code that a key or an address has used, as far as a lookup finds them.
func limitsInCode(ctx context.Context, n *node.Node, subject status.Subject) (used []consequence.LimitInCode) {
	found, err := n.FindCustomer(ctx, subject, limit.Request{})
	if err != nil { // the raise then gets the warning that nothing was found
		return nil
	}
	for _, l := range found.Limits {
		if l.Origin != status.OriginCode {
			continue
		}
		inCode := consequence.LimitInCode{Name: l.Name, Limit: cmp.Or(l.Rate, l.Limit), OfStore: !l.CanRaise}
		if l.CanRaise {
			inCode.Name = l.Raise.Rule
		}
		used = append(used, inCode)
	}
	return used
}

// raiseIn returns nil for the body of a raise that does not exist.
func raiseIn(body []byte) *rules.Raise {
	r := new(rules.Raise)
	if json.Unmarshal(body, r) != nil {
		return nil
	}
	return r
}
