package search

import (
	"bytes"
	"net/netip"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer/keyname"
)

// A Query selects counters by the customers that they belong to. A counter belongs to its client. If it has none, it
// belongs to its account. If it has neither, it belongs to its IP address and to the values of its attributes.
type Query struct {
	Clients    []string // as they are counted: keys or hashes
	Accounts   []string
	Addresses  []string // in standard notation
	Attributes []string // the values of any attribute

	// Networks are like Clients, but select only aliases. There are many, and a scan takes longer with each of Clients.
	Networks   []string
	AllAliases bool // selects every [Alias], and not only those of Clients and Networks
}

// Add adds the values of other, and reports whether any of them is new.
func (q *Query) Add(other *Query) (grown bool) {
	add := func(to *[]string, values []string) {
		for _, value := range values {
			if value != "" && !slices.Contains(*to, value) {
				*to = append(*to, value)
				grown = true
			}
		}
	}
	add(&q.Clients, other.Clients)
	add(&q.Accounts, other.Accounts)
	add(&q.Addresses, other.Addresses)
	add(&q.Attributes, other.Attributes)
	add(&q.Networks, other.Networks)
	return grown
}

// QueryFor returns a query that selects a counter.
func QueryFor(c counter.Values) (q Query) {
	switch {
	case c.Client != "":
		return Query{Clients: []string{c.Client}}
	case c.Account != "":
		return Query{Accounts: []string{c.Account}}
	}
	for label, value := range c.Others {
		switch {
		case label == counter.ByIP || label == counter.ByBackstop:
			q.Addresses = append(q.Addresses, value)
		case strings.HasPrefix(label, counter.ByAttribute):
			q.Attributes = append(q.Attributes, value)
		}
	}
	return q
}

// Selects reports whether the counter with this name belongs to a customer of the query.
func (q *Query) Selects(name counter.Name) bool {
	owners := QueryFor(name.Unmarked().Main().Values())
	return overlap(q.Clients, owners.Clients) || overlap(q.Accounts, owners.Accounts) ||
		overlap(q.Addresses, owners.Addresses) || overlap(q.Attributes, owners.Attributes)
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(value string) bool { return slices.Contains(b, value) })
}

// texts returns byte strings of which the name of each selected counter or record contains at least one.
func (q *Query) texts() (texts [][]byte) {
	values := slices.Concat(q.Clients, q.Accounts, q.Attributes)
	for _, text := range q.Addresses {
		if addr, err := netip.ParseAddr(text); err == nil {
			values = append(values, string(addr.AsSlice()))
		}
	}
	slices.Sort(values)
	for _, value := range slices.Compact(values) {
		if keyname.IsHidden(value) {
			texts = append(texts, []byte(value)) // with or without a mark
			continue
		}
		texts = append(texts, counter.AppendPart(nil, value))
		if slices.Contains(q.Clients, value) && counter.HasSpellings(value) {
			texts = append(texts, counter.ReadablePart(value))
		}
	}
	return append(texts, q.recordTexts()...)
}

func containsAny(name []byte, texts [][]byte) bool {
	return slices.ContainsFunc(texts, func(text []byte) bool { return bytes.Contains(name, text) })
}
