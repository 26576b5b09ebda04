package rulebook

import (
	"slices"
	"sort"

	"github.com/ringlimit/ringlimit/internal/raises"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// Raise returns the raise with a name such as "client=alice&rule=monthly". It returns false if there is none, or if
// it has ended.
func (b *Book) Raise(name string) (status.Raise, bool) {
	named, err := b.Rules().Raises().Find(name)
	if err != nil {
		return status.Raise{}, false
	}
	stored, _ := named.Entity()
	return b.storedRaise(stored)
}

func (b *Book) raiseDocument(name string) (Document, bool) {
	r, exists := b.Raise(name)
	stored := rules.Raise{
		Client: r.Client, Account: r.Account, IP: r.IP, Everyone: r.Everyone, Rule: r.Rule,
		Limit: r.Limit, Burst: r.Burst, Until: r.Until, Reason: r.Reason, Author: r.Author,
	}
	_, body := stored.Entity()
	return Document{Body: body, ETag: r.ETag, Name: r.Entry}, exists
}

// Raises returns the raises that have not ended, sorted by name; see [rules.Raise].
func (b *Book) Raises() []status.Raise {
	all := []status.Raise{}
	for name := range b.Rules().Raises().All() {
		if raise, isActive := b.storedRaise(name); isActive {
			all = append(all, raise)
		}
	}
	sort.Slice(all, func(i, j int) bool { return all[i].Entry < all[j].Entry })
	return all
}

func (b *Book) storedRaise(name rules.EntityName) (status.Raise, bool) {
	r, etag, isActive := b.cfg.Rules.Raise(name, b.now())
	if !isActive {
		return status.Raise{}, false
	}
	return status.Raise{
		Client: r.Client, Account: r.Account, IP: r.IP, Everyone: r.Everyone, Rule: r.Rule,
		Limit: r.Limit, Burst: r.Burst, Until: r.Until, Reason: r.Reason, Author: r.Author,
		Entry: r.Name(), ETag: etag, Subject: status.SubjectOf(r.Client, r.Account, r.IP),
	}, true
}

// PutRaise gives a customer a higher limit for a while, and replaces the customer's earlier raise of that rule. A name
// such as "everyone&rule=login" raises a limit in code for everyone. The body has the fields limit and until, and
// may have burst and reason.
func (b *Book) PutRaise(name string, body []byte, p live.Precondition) (Written, error) {
	return b.write(p, func() (Written, error) {
		raise, err := b.Rules().Raises().Place(name, body)
		if err != nil {
			return Written{}, err
		}
		if err := b.checkRaise(b.Rules().Raises().WithTypedKey(raise, name)); err != nil {
			return Written{}, err
		}
		raise.Author = p.Author
		was, is, err := b.cfg.Rules.PutRaise(raise, p, b.now())
		if err != nil {
			return Written{Name: raise.Name()}, err
		}
		return Written{Was: was.Body, Is: is.Body, ETag: is.ETag(), Name: raise.Name()}, nil
	})
}

// checkRaise refuses a raise that cannot take effect.
func (b *Book) checkRaise(raise rules.Raise) error {
	if raise.Expired(b.now()) { // it would silently end an active raise
		return schema.Refusal(string(rules.RaiseEntity), "until", "is in the past; give a later time, or delete the raise")
	}
	limits, _ := b.Rules().Raises().LimitsRaisedBy(raise)
	isRegional := func(l raises.Limit) bool { return l.Base.Scope != limit.ScopeGlobal }
	if len(limits) > 0 && !slices.ContainsFunc(limits, isRegional) {
		return schema.Refusal(string(rules.RaiseEntity), "rule", "has scope: global, so one region cannot raise it; set the same temporary override in every region")
	}
	return nil
}

// deleteRaise ends a raise; see [Book.PutRaise]. The customer's usage stays.
func (b *Book) deleteRaise(name string, p live.Precondition) (Written, error) {
	return b.write(p, func() (Written, error) {
		named, err := b.Rules().Raises().Find(name)
		if err != nil {
			return Written{}, err
		}
		stored, _ := named.Entity()
		was, err := b.cfg.Rules.DeleteRaise(stored, p, b.now())
		return Written{Was: was.Body, Name: named.Name()}, err
	})
}
