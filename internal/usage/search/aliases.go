package search

import (
	"context"
	"errors"
	"slices"

	"github.com/ringlimit/ringlimit/internal/counter"
)

// ErrAliasesLost means that a store may have counters that cannot be found by their clients.
var ErrAliasesLost = errors.New("a node had no room to record the clients of some counters, so only their whole keys find them")

// An Alias is what a store knows about a counter, but the counter's name does not tell. That name must stay as earlier
// versions of the store have made it.
type Alias struct {
	Counter counter.Name // empty if the alias stands for all that a node has lost
	Client  string       // the client's own key or address, or its hash; it may be empty
	Label   string       // the name of the limit for people; it may be empty
	Limit   int64        // the limit that the store's library applies, or 0
	// At is when the alias was noted or saved, in Unix nanoseconds.
	At int64
}

func (a *Alias) size() int { return len(a.Counter) + len(a.Client) + len(a.Label) }

// aliasSelector returns a function that reports whether the query selects an alias.
func (q *Query) aliasSelector() func(*Alias) bool {
	clients := map[string]bool{}
	for _, client := range slices.Concat(q.Clients, q.Networks) {
		clients[client] = true
	}
	return func(a *Alias) bool {
		if len(a.Counter) == 0 {
			return len(clients) > 0
		}
		return q.AllAliases || clients[a.Client] || clients[a.Counter.Key()]
	}
}

// AliasesByCounter has at most one alias for the name of each counter.
type AliasesByCounter map[string]Alias

// Add adds the aliases from any nodes. It keeps the latest of each counter.
func (m *AliasesByCounter) Add(aliases []Alias) {
	for _, a := range aliases {
		if *m == nil {
			*m = AliasesByCounter{}
		}
		name := string(a.Counter.WithoutPeriod())
		known, ok := (*m)[name]
		if !ok || a.At > known.At {
			(*m)[name] = a
		}
	}
}

// Of returns the alias of a counter, or the zero Alias. It ignores the period, which a legacy name lacks, and which stores
// have in the names of their limits anyway.
func (m AliasesByCounter) Of(name counter.Name) Alias {
	return m[string(name.WithoutPeriod())]
}

// Check returns ErrAliasesLost if aliases may be missing.
func (m AliasesByCounter) Check() error {
	if _, lost := m[""]; lost {
		return ErrAliasesLost
	}
	return nil
}

// AllAliases returns the aliases that can be read.
func AllAliases(ctx context.Context, cluster Cluster) (all AliasesByCounter) {
	result, _ := Run(ctx, cluster, &Query{AllAliases: true}) // without its alias, a counter is listed under its own key
	all.Add(result.Aliases)
	return all
}

// NetworkNote returns the Counter of the alias which says that a rule counts a network under a key. It is not the name
// of a counter, because the key stands for the network in all rules.
func NetworkNote(key, rule string) []byte { return []byte(key + " " + rule) }
