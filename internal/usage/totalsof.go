package usage

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// A selectedCustomer has the names under which the totals of one customer are listed.
type selectedCustomer struct {
	clients  []string // empty for a whole account
	accounts []string
	address  string // if the key is an IP address
}

// selectedCustomer returns the customer that a filter names, or nil.
func (v *View) selectedCustomer(set *rules.Set, filter *status.CounterFilter) *selectedCustomer {
	if filter.Key == "" && filter.Account == "" {
		return nil
	}
	req := limit.Request{Key: filter.Key}
	if filter.Account != "" {
		req.Attributes = map[string]string{limit.AccountAttribute: filter.Account}
	}
	keytext.FitRequest(&req)
	c := new(selectedCustomer)
	if addr, ok := (customer.Reader{IPv6Prefix: set.IPv6Prefix()}).Address(&req); ok {
		req.IP = addr
		c.address = addr.String()
	}
	for _, name := range v.namesOf(set, req) {
		if account := set.AccountOf(&name); account != "" {
			c.accounts = appendNew(c.accounts, account)
		}
		if name.Key == "" {
			continue
		}
		c.clients = append(c.clients, name.Key, counter.HideKey(name.Key))
		if v.isHashing() {
			c.clients = append(c.clients, v.cfg.Namer.Hash(name.Key))
		}
	}
	return c
}

// owns reports whether a total is the customer's. A key also has the totals that it shares with its account.
func (c *selectedCustomer) owns(t *status.Total) bool {
	switch {
	case t.Client != "" && len(c.clients) > 0:
		return slices.Contains(c.clients, t.Client)
	case t.Account != "":
		return slices.Contains(c.accounts, t.Account)
	}
	return t.Client == "" && c.address != "" && t.By[counter.ByIP] == c.address
}
