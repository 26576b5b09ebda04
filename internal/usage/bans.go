package usage

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// addBans adds the entries of blocked that match the client under any of its names, and a reason for each of their bans.
func (v *View) addBans(found *status.Lookup, set *rules.Set, names []limit.Request) {
	var entries []rules.ListEntry
	for _, req := range names {
		network, isNetwork := customer.Network(req.Key)
		if isNetwork && !req.Literal && !v.reader(set).IsOneClient(network) {
			req.Client = network.String() // a key matches the bans of addresses only if it is a single address
		}
		for _, e := range set.Lists().BansOf(&req, v.cfg.Now()) {
			entries = appendNew(entries, e)
		}
	}
	for _, e := range entries {
		bans := v.bansOf(set, &e)
		byHand := slices.IndexFunc(bans, func(b lists.Ban) bool { return b.Source == lists.ManualBan })
		found.Blocks = append(found.Blocks, status.Block{
			IP: e.IP, Client: e.Client, Account: e.Account, Route: e.Route, Until: e.Until,
			Entry: e.Name(), Reason: e.Reason, Source: string(bans[max(0, byHand)].Source), ETag: v.tagOf(set, e),
			Subject: status.SubjectOf(e.Client, e.Account, e.IP),
		})
		for _, ban := range bans {
			found.Reasons = append(found.Reasons, banReason(&e, &ban))
		}
	}
}

// staleTag is an entity tag that no entry has.
const staleTag = `"stale"`

// tagOf returns the entity tag of an entry of blocked. If the entry has changed since set was read, its tag would let
// the reader overwrite a change that they have not seen, so the result is staleTag.
func (v *View) tagOf(set *rules.Set, e rules.ListEntry) string {
	if v.cfg.ListEntry == nil {
		return ""
	}
	name, _ := e.Entity(rules.BlockedEntity)
	_, etag, _ := v.cfg.ListEntry(name)
	was, _ := set.Lists().Entry(name)
	if is, _ := v.cfg.Rules().Lists().Entry(name); is != was {
		return staleTag
	}
	return etag
}

// bansOf returns at least one ban. If the sources of the entry are unknown, that ban has none.
func (v *View) bansOf(set *rules.Set, e *rules.ListEntry) (bans []lists.Ban) {
	name, err := set.Lists().Find(rules.EntityName{Kind: rules.BlockedEntity, Name: e.Name()})
	if err == nil && v.cfg.Bans != nil {
		bans = v.cfg.Bans(name)
	}
	if len(bans) == 0 {
		return []lists.Ban{{Reason: e.Reason, Until: e.Until}}
	}
	return bans
}

func banReason(e *rules.ListEntry, ban *lists.Ban) status.Reason {
	var parts []string
	for _, part := range [][2]string{{"the address", e.IP}, {"the key", e.Client}, {"the account", e.Account}, {"the route", e.Route}} {
		if part[1] != "" {
			parts = append(parts, fmt.Sprintf("%s %q", part[0], part[1]))
		}
	}
	banned := strings.Join(parts, " with ") + untilText(ban.Until)
	text := "There is a ban on " + banned + "."
	switch ban.Source {
	case lists.ListBan:
		text = fmt.Sprintf("The published list %q bans %s.", ban.Reason, banned)
	case lists.RuleFileBan:
		text = "The rule file bans " + banned + "."
	}
	if ban.Reason != "" && ban.Source != lists.ListBan {
		text += fmt.Sprintf(" The reason is %q.", ban.Reason)
	}
	return status.Reason{Kind: status.ReasonBan, Text: text, Until: ban.Until}
}
