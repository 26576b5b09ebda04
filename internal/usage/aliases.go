package usage

import (
	"cmp"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage/search"
	"github.com/ringlimit/ringlimit/limit"
)

// aliasedKeys returns the query for the counters whose aliases f has.
func (f *findings) aliasedKeys() *search.Query {
	var q search.Query
	for _, alias := range f.aliases {
		if c, ok := match.ParseCounter(alias.Counter); ok {
			q.Clients = append(q.Clients, c.Client)
		}
	}
	return &q
}

// applyAliases gives the counters their aliases, and notes if any may be missing.
func (f *findings) applyAliases() {
	f.missed = cmp.Or(f.missed, f.aliases.Check())
	for i := range f.counters {
		f.counters[i].alias = f.aliases.Of(f.counters[i].Counter)
	}
}

// clientOf returns the client that a store has named for a counter, or "".
func (f *findings) clientOf(counter []byte) string {
	if f == nil {
		return ""
	}
	return f.aliases.Of(counter).Client
}

// isOf reports whether the counter belongs to the client that is counted under these names.
func (c *foundCounter) isOf(names []string) bool {
	return slices.Contains(names, c.Client) || c.alias.Client != "" && slices.Contains(names, c.alias.Client)
}

// withStoreKeys adds a request for each key under which a store counts the client. Bans and raises may name those keys.
func (v *View) withStoreKeys(set *rules.Set, names []limit.Request, f *findings) []limit.Request {
	for _, req := range names {
		for _, c := range v.countersOf(set, &req, f) {
			isKnown := slices.ContainsFunc(names, func(name limit.Request) bool { return name.Key == c.Client })
			if c.alias.Client != "" && !isKnown && !slices.Contains(v.countedNames(set, &req), c.Client) {
				names = append(names, limit.Request{Key: c.Client, Client: req.Key, Literal: true})
			}
		}
	}
	return names
}

// clientsOfKey returns the clients that a store counts under a key.
func (v *View) clientsOfKey(set *rules.Set, key string, f *findings) (clients []status.Subject) {
	names := append(v.storedNames(set, key), key)
	for _, c := range f.counters {
		if c.alias.Client != "" && slices.Contains(names, c.Client) && !slices.Contains(names, c.alias.Client) {
			clients = appendNew(clients, subjectOfName(c.alias.Client))
		}
	}
	return clients
}

// showAliases shows each limit of a store under the name that the store has for the client, or else under the first
// name. The rows are those of the lookup's limits.
func (v *View) showAliases(found *status.Lookup, rows []row, f *findings, names []limit.Request) {
	for i := range rows {
		client := f.clientOf(rows[i].winner.Counter)
		if client == "" {
			continue
		}
		named := slices.IndexFunc(names, func(req limit.Request) bool { return v.cfg.Namer.Name(&req) == client })
		found.Limits[i].Subject = subjectOf(&names[max(named, 0)])
		found.Limits[i].ListedAs, _ = v.cfg.Privacy.ListedClient(client)
	}
}

// withAlias returns a counter's rule with the label and the limit that its store has sent. The owner's limit is more
// recent, but is lost in a handoff.
func withAlias(rule *algorithm.Rule, alias *search.Alias) *algorithm.Rule {
	if alias.Counter == nil {
		return rule
	}
	if alias.Limit != 0 && rule.Limit == limit.MaxLimit && !rule.Nominal.Valid {
		rule = rule.WithNominal(limit.Nominal{Valid: true, Limit: alias.Limit})
	}
	labeled := *rule
	labeled.Tier = limit.CallerTier
	labeled.Name = cmp.Or(alias.Label, rule.Name)
	return &labeled
}

// countedName returns the name of the row's limit as its counter has it, even if the row shows a label.
func (r *row) countedName() string {
	c, _ := match.ParseCounter(r.winner.Counter)
	return c.Name
}

// storedNames returns what stands for a store's key in the names of counters. Stores mark their keys as secrets.
func (v *View) storedNames(set *rules.Set, key string) []string {
	return v.countedNames(set, &limit.Request{Key: key, Secret: v.isHashing()})
}
