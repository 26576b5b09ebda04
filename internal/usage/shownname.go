package usage

import (
	"cmp"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
)

// A node hides every key in its entries, because it cannot tell a user name from an API key there. A lookup has seen the
// counters, so it can show people a user name as it is, and a credential only by its hidden name.

// addShownName says by which name people should see the subject of a lookup.
func (v *View) addShownName(found *status.Lookup, set *rules.Set, f *findings) {
	found.ShownAs = found.Subject.Name
	if found.Subject.Kind == status.AccountSubject || !counter.HasSpellings(found.Subject.Name) {
		return
	}
	found.Aliases = set.Keys().Aliases(found.Key)
	switch {
	case found.Subject.Kind == status.DescriptorSubject:
		found.ShownAs = v.shownDescriptor(found)
	case found.Subject.Kind == status.KeySubject && v.mayBeCredential(found, set, f):
		found.ShownAs = cmp.Or(found.Hash, set.Keys().Secret(found.Key))
		hideKeyInNewEntries(found)
	}
}

// shownDescriptor returns the name of a descriptor or of its value, unless the lists of denied clients have a hidden name
// in its place.
func (v *View) shownDescriptor(found *status.Lookup) string {
	shown := found.Subject.Name
	listed := strings.Join(found.ListedAs, ",")
	if strings.Contains(listed, shown) {
		return shown
	}
	for value := range strings.FieldsFuncSeq(listed, func(c rune) bool { return c == ',' || c == '=' }) {
		if v.isHash(value) && !slices.Contains(found.Aliases, shown) {
			shown = value
		}
	}
	return shown
}

// hideKeyInNewEntries puts the shown name into the ban and the raises that a lookup offers, so that neither their previews
// nor the stored entries have the key. If the rules have the key in readable form, only that form finds its plan.
func hideKeyInNewEntries(found *status.Lookup) {
	if found.Entry == found.Key {
		return
	}
	isBanned := slices.ContainsFunc(found.Blocks, func(b status.Block) bool { return b.Entry == found.BanEntry })
	if !isBanned {
		found.BanEntry = rules.ListEntry{Client: found.ShownAs}.Name()
	}
	for _, l := range found.Limits {
		if !l.CanRaise || l.Raise.Entry != (rules.Raise{Client: found.Key, Rule: l.Raise.Rule}).Name() {
			continue
		}
		isRaised := slices.ContainsFunc(found.Raises, func(r status.Raise) bool { return r.Entry == l.Raise.Entry })
		if !isRaised {
			l.Raise.Entry = rules.Raise{Client: found.ShownAs, Rule: l.Raise.Rule}.Name()
		}
	}
}

// mayBeCredential reports whether the key of a lookup must not be shown. If the counters do not tell, its length decides.
func (v *View) mayBeCredential(found *status.Lookup, set *rules.Set, f *findings) bool {
	key := found.Key
	hidden := counter.HideKey(key)
	switch {
	case found.Hash != "":
		return true
	case slices.Contains(f.secret, hidden):
		return keyname.IsLong(key) || found.Entry != hidden // a hidden entry marks the counters of a user name too
	case slices.Contains(f.readable, key), set.Keys().Hiding.IsPublic(key):
		return false
	case v.cfg.Namer != nil: // keyed hashes are for keys that look like names
		return true
	}
	return keyname.IsLong(key) && (v.cfg.KeysAreCredentials() || slices.Contains(f.hidden, key))
}
