package usage

import (
	"bytes"
	"context"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/base/countername"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/listing"
	"github.com/ringlimit/ringlimit/owner/search"
)

// A View works with the names of counters as package rules makes them, for a key or for its hidden name. This file
// translates between those and the names that the cluster stores; see package countername. It asks only in the spelling
// Hidden, so a View never changes whether a key is readable.

// storedCharges returns the counters under each name that checks count under. The legacy name comes last.
func storedCharges(set *rules.Set, phase countername.Phase, counters ...algorithm.Charge) (stored []algorithm.Charge) {
	for _, c := range counters {
		converted, legacy := c, c
		converted.Counter = countername.Spell(set.SharedName(c.Counter), countername.Hidden)
		legacy.Counter = countername.WithoutPeriod(c.Counter)
		switch {
		case phase == countername.Converted:
			stored = append(stored, converted)
		case phase == countername.LegacyOnly || bytes.Equal(converted.Counter, legacy.Counter):
			stored = append(stored, legacy)
		default:
			stored = append(stored, converted, legacy)
		}
	}
	return stored
}

// storedCounters implements Counters with the names that the cluster stores.
type storedCounters struct {
	owners Counters
	rules  func() *rules.Set
	phase  func() countername.Phase
}

// DecideAll makes each call for each stored name. Its verdict is that of the last name.
func (s storedCounters) DecideAll(ctx context.Context, calls []owner.Call, verdicts []limit.Verdict) error {
	stored, callOf := s.storedCalls(calls)
	all := make([]limit.Verdict, len(stored))
	if err := s.owners.DecideAll(ctx, stored, all); err != nil {
		return err
	}
	for k, i := range callOf {
		verdicts[i] = all[k]
	}
	return nil
}

// storedCalls returns a call for each stored name, and the index of the call that it was made from.
func (s storedCounters) storedCalls(calls []owner.Call) (stored []owner.Call, callOf []int) {
	set, phase := s.rules(), s.phase()
	stored = make([]owner.Call, 0, len(calls))
	for i, call := range calls {
		for _, call.Charge = range storedCharges(set, phase, call.Charge) {
			stored = append(stored, call)
			callOf = append(callOf, i)
		}
	}
	return stored, callOf
}

// DecideEach answers each peek by the stored name that has the least left.
func (s storedCounters) DecideEach(ctx context.Context, calls []owner.Call, answer func(int, *limit.Verdict, error)) {
	stored, callOf := s.storedCalls(calls)
	verdicts, errs := make([]limit.Verdict, len(stored)), make([]error, len(stored))
	s.owners.DecideEach(ctx, stored, func(k int, v *limit.Verdict, err error) {
		errs[k] = err
		if err == nil {
			verdicts[k] = *v
		}
	})
	for k := 0; k < len(stored); k++ {
		shown := k
		if k+1 < len(stored) && callOf[k+1] == callOf[k] {
			k++
			if errs[shown] != nil || !isFromOwner(&verdicts[shown]) || verdicts[k].Remaining <= verdicts[shown].Remaining || !isFromOwner(&verdicts[k]) {
				shown = k
			}
		}
		answer(callOf[k], &verdicts[shown], errs[shown])
	}
}

// searchStored searches under the query's keys and their hidden names, and returns the results under the keys. It adds
// the keys that the cluster stores hidden, and those that it stores readable, to f.
func (v *View) searchStored(ctx context.Context, f *findings) (search.Result, error) {
	q := f.asked
	q.Clients = slices.Clone(q.Clients)
	keys := map[string]string{} // by hidden name
	for _, key := range f.asked.Clients {
		if countername.HasSpellings(key) {
			hidden := countername.HideKey(key)
			q.Clients = appendNew(q.Clients, hidden) // a query for descriptors has it already
			keys[hidden] = key
		}
	}
	underKey := func(name []byte) []byte {
		name = countername.Unmarked(name)
		if key, known := keys[countername.Key(name)]; known {
			f.hidden = appendNew(f.hidden, key)
			return countername.WithKey(name, key)
		}
		return name
	}
	result, err := v.cfg.Search(ctx, &q)
	if v.cfg.Phase().CountsLegacy() { // the View has the quotas under their tiers
		result.Counters = slices.DeleteFunc(result.Counters, func(f owner.Found) bool { return countername.IsQuota(f.Name) })
	}
	for i, found := range result.Counters {
		if countername.SpellingOf(found.Name) == countername.Readable {
			f.readable = appendNew(f.readable, countername.Key(found.Name))
		}
		result.Counters[i].Name = underKey(countername.WithPeriod(found.Name, &found.Rule.Spec))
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
	case !countername.HasSpellings(req.Key):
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
		counter := rows[i].winner.Counter
		client := f.clientOf(counter)
		switch {
		case slices.Contains(f.hidden, client):
			found.Limits[i].ListedAs, _ = v.cfg.Privacy.ListedClient(countername.HideKey(client))
		case client == "" && slices.Contains(f.hidden, countername.Key(counter)):
			found.Limits[i].ListedAs, _ = v.cfg.Privacy.ListedAs(countername.Spell(counter, countername.Hidden))
		}
	}
}

// listedName returns the name of a stored counter as exports and quota events describe it. It returns false for a
// counter whose usage another counter has too.
func (v *View) listedName(name []byte, rule *algorithm.Rule) ([]byte, bool) {
	if v.cfg.Phase().CountsLegacy() {
		return countername.WithPeriod(name, &rule.Spec), !countername.IsConverted(name)
	}
	return countername.Unmarked(name), !v.isReplacedSpelling(name) && !v.cfg.Rules().IsOutdated(name)
}

// isReplacedSpelling reports whether a converted cluster spells a stored name differently, whatever the rules are.
func (v *View) isReplacedSpelling(name []byte) bool {
	return countername.IsOutdated(name) || v.cfg.Privacy.Names == rules.HashedNames && countername.SpellingOf(name) == countername.Linked
}

// isKept reports whether the export lists a counter that listedName leaves out.
func (x *export) isKept(e *owner.Entry) bool {
	return x.keepsOutdated != nil && !x.view.cfg.Phase().CountsLegacy() && !x.view.isReplacedSpelling(e.Name) && x.keepsOutdated(e)
}

// mayBeCredential reports whether a stored counter has a readable key of which nobody has said that it may be shown.
func (v *View) mayBeCredential(name []byte) bool {
	return v.cfg.KeysAreCredentials() && v.cfg.Namer == nil && countername.IsLegacy(name)
}

// listedPage returns a page of stored counters with the results of listedName. It notes what only the stored names
// tell about the page's clients.
func (x *export) listedPage(stored *listing.Page) *listing.Page {
	v := x.view
	x.credentials, x.keyedHashes = map[string]bool{}, map[string]string{}
	page := *stored
	page.Entries, page.InUse, page.Borrowed = nil, map[int]int64{}, map[int]int64{}
	for i, e := range stored.Entries {
		name, ok := v.listedName(e.Name, e.Rule)
		if !ok && !x.isKept(&stored.Entries[i]) {
			continue
		}
		if v.mayBeCredential(e.Name) {
			x.credentials[countername.Key(name)] = true
		}
		if hash := countername.LinkedHash(e.Name); hash != "" && x.set.Names() == rules.BothNames {
			x.keyedHashes[countername.Key(name)] = hash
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
		at.names = []rules.Winner{at.Winner}
	}
	for _, w := range at.names {
		w.Counter = countername.WithKey(w.Counter, hash)
		if !slices.ContainsFunc(at.names, func(has rules.Winner) bool { return bytes.Equal(has.Counter, w.Counter) }) {
			at.names = append(at.names, w)
		}
	}
	at.Client = hash
}

// withHiddenCounters returns each alias under the spelling Hidden of its counter.
func withHiddenCounters(stored search.AliasesByCounter) (aliases search.AliasesByCounter) {
	for _, alias := range stored {
		alias.Counter = countername.Spell(countername.Unmarked(alias.Counter), countername.Hidden)
		aliases.Add([]search.Alias{alias})
	}
	return aliases
}
