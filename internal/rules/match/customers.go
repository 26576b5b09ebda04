package match

import (
	"iter"
	"time"

	"github.com/ringlimit/ringlimit/internal/collections/cowmap"
	"github.com/ringlimit/ringlimit/internal/rules/customertable"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// customers holds the clients or the accounts of a Table, and returns them as entities.
type customers struct {
	table  customertable.Table[entity] // the entities of its profiles have no account
	passed time.Time                   // see Period
}

type customerEntry = customertable.Entry[entity]

// load sets e to the entity of an entry.
func (c *customers) load(e *entity, entry *customerEntry) {
	*e = entry.Rules
	e.account = entry.Account
	if e.hasTerms {
		e.terms = e.terms.at(c.passed)
	}
}

// has reports whether a customer exists.
func (c *customers) has(name string) bool { return c.table.Find(name) != nil }

// get returns a customer, or the zero entity.
func (c *customers) get(name string) (e entity) {
	if entry := c.table.Find(name); entry != nil {
		c.load(&e, entry)
	}
	return e
}

// termsOf returns the terms of a customer, or nil.
func (c *customers) termsOf(name string) *terms {
	entry := c.table.Find(name)
	if entry == nil || !entry.Rules.hasTerms {
		return nil
	}
	return entry.Rules.terms.at(c.passed)
}

// all yields the customers in no particular order.
func (c *customers) all(yield func(string, entity) bool) {
	for name, entry := range c.table.All() {
		var e entity
		c.load(&e, &entry)
		if !yield(name, e) {
			return
		}
	}
}

// inTier yields the names of the customers whose entries name the tier.
func (c *customers) inTier(tier string) iter.Seq[string] {
	if tier == "" {
		return func(func(string) bool) {}
	}
	return c.table.NamesInTier(tier)
}

// compiled returns the entity for a canonical body without compiling it, if a customer has the same profile.
func (c *customers) compiled(body []byte) (e entity, ok bool) {
	if len(body) > schema.MaxBodyBytes {
		return entity{}, false
	}
	template, account, ok := customertable.CutAccount(body)
	if !ok || account != "" && schema.NameProblem(schema.EntityName{Kind: schema.AccountEntity, Name: account}) != "" {
		return entity{}, false
	}
	profile := c.table.Shared(template)
	if profile == nil {
		return entity{}, false
	}
	e = profile.Rules
	e.account = account
	return e, true
}

// put adds or replaces a customer. It returns the entity as it is stored, which may share its rules with others.
func (c *customers) put(edit *cowmap.Edit, name string, e entity) (stored entity) {
	entry := customerEntry{Profile: c.profileOf(e), Account: e.account}
	customertable.Put(&c.table, edit, name, entry)
	c.load(&stored, &entry)
	return stored
}

func (c *customers) profileOf(e entity) *customertable.Profile[entity] {
	e.account = ""
	if len(e.warnings) > 0 { // they name their customer
		return &customertable.Profile[entity]{Rules: e, Tier: e.tierName()}
	}
	if shared := c.table.Shared(string(e.template)); shared != nil {
		return shared
	}
	return &customertable.Profile[entity]{Rules: e, Tier: e.tierName(), Key: string(e.template)}
}

func (c *customers) remove(edit *cowmap.Edit, name string) {
	customertable.Delete(&c.table, edit, name)
}
