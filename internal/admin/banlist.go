package admin

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/adminfront"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
)

// ListBans implements adminfront.Rules.
func (e *Editor) ListBans(most int) (adminfront.BanList, error) {
	n, err := e.get()
	if err != nil {
		return adminfront.BanList{}, err
	}
	return listBans(n, most, time.Now()), nil
}

func listBans(n *node.Node, most int, now time.Time) (list adminfront.BanList) {
	lists := publishedLists{node: n, byReason: map[string]bool{}}
	var customers, others []string
	for entry := range rules.ListEntries(n.Rules(), rules.BlockedEntity) {
		switch {
		case entry.Expired(now):
		case entry.Client != "" || entry.Account != "":
			customers = append(customers, entry.Name())
		case lists.have(entry):
			list.Published++
		default:
			others = append(others, entry.Name())
		}
	}
	slices.Sort(customers)
	slices.Sort(others)
	names := slices.Concat(customers, others)
	list.Total = len(names)
	for _, name := range names[:min(len(names), most)] {
		if block, ok := blockOf(n, blockedName(name)); ok {
			list.Bans = append(list.Bans, block)
		}
	}
	return list
}

// blockOf describes an entry of blocked. It returns false if the entry has just been deleted.
func blockOf(n *node.Node, name rules.EntityName) (status.Block, bool) {
	body, etag, exists := n.ListEntry(name)
	var e rules.ListEntry
	err := json.Unmarshal(body, &e)
	bans := n.Bans(name) // a manual ban comes first
	if !exists || err != nil || len(bans) == 0 {
		return status.Block{}, false
	}
	return status.Block{
		IP: e.IP, Client: e.Client, Account: e.Account, Route: e.Route, Until: e.Until,
		Entry: name.Name, Reason: e.Reason, Source: string(bans[0].Source), ETag: etag,
		Subject: status.SubjectOf(e.Client, e.Account, e.IP),
	}, true
}

// publishedLists recognizes the entries of published lists by their reason, which is the name of their list. It asks
// the node once for each reason, because a list may have a hundred thousand entries.
type publishedLists struct {
	node     *node.Node
	byReason map[string]bool
}

func (p publishedLists) have(entry rules.ListEntry) bool {
	if entry.Route != "" {
		return false
	}
	isList, known := p.byReason[entry.Reason]
	if !known {
		isList = slices.ContainsFunc(p.node.Bans(blockedName(entry.Name())), func(ban rules.Ban) bool {
			return ban.Source == rules.ListBan && ban.Reason == entry.Reason
		})
		p.byReason[entry.Reason] = isList
	}
	return isList
}
