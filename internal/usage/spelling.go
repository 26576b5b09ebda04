package usage

import (
	"bytes"
	"context"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/internal/usage/search"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// A View works with the names of counters as package rules makes them, for a key or for its hidden name. This file
// translates between those and the names that the cluster stores; see package counter. It asks only in the spelling
// Hidden, so a View never changes whether a key is readable.

// storedCharges returns the counters under the names that the cluster stores.
func storedCharges(counters ...algorithm.Charge) (stored []algorithm.Charge) {
	for _, c := range counters {
		c.Counter = counter.Name(c.Counter).Spell(counter.Hidden)
		stored = append(stored, c)
	}
	return stored
}

// storedCalls is storedCharges for calls. Every call to an owner must pass through it.
func storedCalls(calls []owner.Call) []owner.Call {
	stored := slices.Clone(calls)
	for i := range stored {
		stored[i].Counter = counter.Name(stored[i].Counter).Spell(counter.Hidden)
	}
	return stored
}

// searchStored searches under the query's keys and their hidden names, and returns the results under the keys. It adds
// the keys that the cluster stores hidden, and those that it stores readable, to f.
func (v *View) searchStored(ctx context.Context, f *findings) (search.Result, error) {
	q := f.asked
	q.Clients = slices.Clone(q.Clients)
	keys := map[string]string{} // by hidden name
	for _, key := range f.asked.Clients {
		if counter.HasSpellings(key) {
			hidden := counter.HideKey(key)
			q.Clients = appendNew(q.Clients, hidden) // a query for descriptors has it already
			keys[hidden] = key
		}
	}
	underKey := func(name counter.Name) counter.Name {
		name = name.Unmarked()
		if key, known := keys[name.Key()]; known {
			f.hidden = appendNew(f.hidden, key)
			return name.WithKey(key)
		}
		return name
	}
	result, err := v.cfg.Search(ctx, &q)
	for i, found := range result.Counters {
		if found.Name.Spelling() == counter.Readable {
			f.readable = appendNew(f.readable, found.Name.Key())
		}
		if found.Name.Spelling() >= counter.Secret {
			f.secret = appendNew(f.secret, found.Name.Key())
		}
		result.Counters[i].Name = underKey(found.Name)
	}
	for i, alias := range result.Aliases {
		result.Aliases[i].Counter = underKey(alias.Counter)
		if key, known := keys[alias.Client]; known {
			f.hidden = appendNew(f.hidden, key)
			result.Aliases[i].Client = key
		}
	}
	return result, err
}

// hidesKey reports whether a log must not show the key of an operator's request. The findings may be nil.
func (v *View) hidesKey(req *limit.Request, f *findings) bool {
	switch {
	case !counter.HasSpellings(req.Key):
		return false
	case req.Secret && !req.Readable || f != nil && slices.Contains(f.hidden, req.Key):
		return true
	}
	return v.cfg.KeysAreCredentials() && (f == nil || !slices.Contains(f.readable, req.Key))
}

// showHidden gives a lookup the names under which lists show the keys that the cluster stores hidden. The rows are
// those of the lookup's limits.
func (v *View) showHidden(found *status.Lookup, rows []row, f *findings) {
	for i := range rows {
		name := rows[i].winner.Counter
		client := f.clientOf(name)
		switch {
		case slices.Contains(f.hidden, client):
			found.Limits[i].ListedAs, _ = v.cfg.Privacy.ListedClient(counter.HideKey(client))
		case client == "" && slices.Contains(f.hidden, name.Key()):
			found.Limits[i].ListedAs, _ = v.cfg.Privacy.ListedAs(name.Spell(counter.Hidden))
		}
	}
}

// listedName returns the name of a stored counter as exports and quota events describe it. It returns false for a
// counter whose usage another counter has too.
func (v *View) listedName(name counter.Name, rule *algorithm.Rule) (counter.Name, bool) {
	return name.Unmarked(), !v.isReplacedSpelling(name) && !v.cfg.Rules().Renames().IsOutdated(name)
}

// isReplacedSpelling reports whether a converted cluster spells a stored name differently, whatever the rules are.
func (v *View) isReplacedSpelling(name counter.Name) bool {
	return name.IsOutdated() || v.cfg.Privacy.Names == rules.HashedNames && name.Spelling() == counter.Linked
}

// isKept reports whether the export lists a counter that listedName leaves out.
func (x *export) isKept(e *owner.Entry) bool {
	return x.keepsOutdated != nil && !x.view.isReplacedSpelling(e.Name) && x.keepsOutdated(e)
}

// listedPage returns a page of stored counters with the results of listedName. It notes what only the stored names
// tell about the page's clients.
func (x *export) listedPage(stored *listing.Page) *listing.Page {
	v := x.view
	x.keyedHashes = map[string]string{}
	page := *stored
	page.Entries, page.InUse, page.Borrowed = nil, map[int]int64{}, map[int]int64{}
	for i, e := range stored.Entries {
		name, ok := v.listedName(e.Name, e.Rule)
		if !ok && !x.isKept(&stored.Entries[i]) {
			continue
		}
		if hash := e.Name.LinkedHash(); hash != "" && x.set.Names() == rules.BothNames {
			x.keyedHashes[name.Key()] = hash
		}
		if n := stored.InUse[i]; n != 0 {
			page.InUse[len(page.Entries)] = n
		}
		if n := stored.Borrowed[i]; n != 0 {
			page.Borrowed[len(page.Entries)] = n
		}
		e.Name = name
		page.Entries = append(page.Entries, e)
	}
	return &page
}

// addKeyedHash gives a placement the counters under its client's keyed hash, and shows the client by that hash.
func (at *placement) addKeyedHash(hash string) {
	if len(at.names) == 0 {
		at.names = []match.Winner{at.Winner}
	}
	for _, w := range at.names {
		w.Counter = w.Counter.WithKey(hash)
		if !slices.ContainsFunc(at.names, func(has match.Winner) bool { return bytes.Equal(has.Counter, w.Counter) }) {
			at.names = append(at.names, w)
		}
	}
	at.Client = hash
}

// withHiddenCounters returns each alias under the spelling Hidden of its counter.
func withHiddenCounters(stored search.AliasesByCounter) (aliases search.AliasesByCounter) {
	for _, alias := range stored {
		alias.Counter = alias.Counter.Unmarked().Spell(counter.Hidden)
		aliases.Add([]search.Alias{alias})
	}
	return aliases
}
