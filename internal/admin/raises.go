package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/front/adminfront"
	"github.com/ringlimit/ringlimit/internal/rules/consequence"
	"github.com/ringlimit/ringlimit/rules"
	"github.com/ringlimit/ringlimit/status"
)

// ListRaises implements adminfront.RaiseLister.
func (e *Editor) ListRaises() ([]status.Raise, error) {
	n, err := e.get()
	if err != nil {
		return nil, err
	}
	return n.Raises(), nil
}

func raiseDocument(n *ringlimit.Node, name string) (adminfront.Document, bool) {
	r, exists := n.Raise(name)
	stored := rules.Raise{
		Client: r.Client, Account: r.Account, IP: r.IP, Rule: r.Rule,
		Limit: r.Limit, Burst: r.Burst, Until: r.Until, Reason: r.Reason, Author: r.Author,
	}
	_, body := stored.Entity()
	return adminfront.Document{Body: body, ETag: r.ETag, Name: r.Entry}, exists
}

// consequencesOfRaise describes a write of a raise.
func consequencesOfRaise(n *ringlimit.Node, written ringlimit.Written) (effects, warnings []string) {
	is := raiseIn(written.Is)
	findUsed := func() []consequence.LimitInCode { return limitsInCode(n, is) }
	report := consequence.OfRaise(n.Rules(), raiseIn(written.Was), is, time.Now(), findUsed)
	return report.Effects, report.Warnings
}

// raiseLookupTime bounds the lookup of a raise's customer, which delays the response to a write that has succeeded.
const raiseLookupTime = 2 * time.Second

// limitsInCode returns the limits in code that the key or address of a raise has used, as far as a lookup finds them.
func limitsInCode(n *ringlimit.Node, r *rules.Raise) (used []consequence.LimitInCode) {
	subject := status.Subject{Kind: status.KeySubject, Name: r.Client}
	if r.IP != "" {
		subject = status.Subject{Kind: status.AddressSubject, Name: r.IP}
	}
	ctx, cancel := context.WithTimeout(context.Background(), raiseLookupTime)
	defer cancel()
	found, err := n.FindCustomer(ctx, subject, ringlimit.Request{})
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
