package admin

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/limit"
)

// A Ban is one source's reason to deny the requests that match an entry of blocked.
type Ban struct {
	Entry  string          `json:"entry"` // such as "ip=192.0.2.0/24"
	Source lists.BanSource `json:"source"`
	Reason string          `json:"reason,omitempty"` // of a ListBan, it is the name of the list
	Until  time.Time       `json:"until,omitzero"`
}

func blockedName(entry string) rules.EntityName {
	return rules.EntityName{Kind: rules.BlockedEntity, Name: entry}
}

// bansOf returns the active bans of an entry. An entry of exempt has its sources in the same form.
func bansOf(n *node.Node, name rules.EntityName) (bans []Ban) {
	for _, ban := range n.Bans(name) {
		bans = append(bans, Ban{Entry: name.Name, Source: ban.Source, Reason: ban.Reason, Until: ban.Until})
	}
	return bans
}

// HasSource reports whether any of the bans comes from a source.
func HasSource(bans []Ban, source lists.BanSource) bool {
	return slices.ContainsFunc(bans, func(ban Ban) bool { return ban.Source == source })
}

// OtherSources sums up the bans of one entry that were not made by hand. ruleFileUntil is empty, or a value of
// [RuleFileUntilHeader]. published has the names of published lists.
func OtherSources(bans []Ban) (ruleFileUntil string, published []string) {
	for _, ban := range bans {
		switch {
		case ban.Source == lists.ListBan:
			published = append(published, ban.Reason)
		case ban.Source != lists.RuleFileBan:
		case ban.Until.IsZero():
			ruleFileUntil = Forever
		default:
			ruleFileUntil = ban.Until.Format(time.RFC3339)
		}
	}
	return ruleFileUntil, published
}

// bansAround returns the active bans of an entry, and those of the wider entries that cover it. key is the entry's
// client as the caller named it.
func bansAround(n *node.Node, entry rules.ListEntry, key string, reach banReach, now time.Time) []Ban {
	bans := bansOf(n, blockedName(entry.Name()))
	for _, wider := range entriesAround(n.Rules(), entry, key, now) {
		bans = append(bans, bansOf(n, blockedName(wider.Name()))...)
	}
	for _, block := range reach.blocks {
		if block.IP != "" && !slices.ContainsFunc(bans, func(ban Ban) bool { return ban.Entry == block.Entry }) {
			bans = append(bans, bansOf(n, blockedName(block.Entry))...)
		}
	}
	return bans
}

// entriesAround returns the other entries of blocked that deny all the requests that an entry matches.
func entriesAround(set *rules.Set, entry rules.ListEntry, key string, now time.Time) []rules.ListEntry {
	network, _ := address.ParsePrefix(entry.IP)
	req := limit.Request{Key: key, Secret: true, IP: network.Addr(), FullIP: network.Addr()}
	if entry.Account != "" {
		req.Attributes = map[string]string{"account": entry.Account}
	}
	return slices.DeleteFunc(set.Lists().BansOf(&req, now), func(other rules.ListEntry) bool {
		around := set.Lists().NetworkOfBan(other.IP)
		isNarrower := around.Bits() > network.Bits() || other.Route != "" && other.Route != entry.Route
		return isNarrower || other.Name() == entry.Name()
	})
}
