package admin

import (
	"encoding/json"
	"slices"
	"time"
	"weak"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
)

// ListBans implements Rules.
func (e *Editor) ListBans(most int) (BanList, error) {
	n, err := e.get()
	if err != nil {
		return BanList{}, err
	}
	order := e.banOrderAt(n, time.Now())
	list := BanList{Total: len(order.names), Published: order.published}
	for _, name := range order.names[:min(len(order.names), most)] {
		if block, ok := blockOf(n, blockedName(name)); ok {
			list.Bans = append(list.Bans, block)
		}
	}
	return list, nil
}

// A banOrder has the active bans in the order of GET /v1/bans. It is immutable.
type banOrder struct {
	names     []string // of the entries that are not from a published list
	published int

	rules weak.Pointer[rules.Set] // that it was made from
	from  time.Time               // when it was made
	until time.Time               // when the first of its bans ends; zero if none does
}

// banOrderAt returns the order of the bans. It visits them only if the rules have changed or a ban has ended since the
// last call, because the dashboard polls the list.
func (e *Editor) banOrderAt(n *node.Node, now time.Time) *banOrder {
	set := n.Rules()
	order := e.banOrder.Load()
	if order == nil || !order.isCurrent(set, now) {
		order = orderBans(n, set, now)
		e.banOrder.Store(order)
	}
	return order
}

func (o *banOrder) isCurrent(set *rules.Set, now time.Time) bool {
	hasEnded := !o.until.IsZero() && !now.Before(o.until)
	return o.rules.Value() == set && !now.Before(o.from) && !hasEnded
}

func orderBans(n *node.Node, set *rules.Set, now time.Time) *banOrder {
	order := &banOrder{rules: weak.Make(set), from: now.Round(0)} // bans end by the wall clock, which may be set back
	lists := publishedLists{node: n, byReason: map[string]bool{}}
	var customers, others []string
	for entry := range rules.ListEntries(set, rules.BlockedEntity) {
		if entry.Expired(now) {
			continue
		}
		if !entry.Until.IsZero() && (order.until.IsZero() || entry.Until.Before(order.until)) {
			order.until = entry.Until
		}
		switch {
		case entry.Client != "" || entry.Account != "":
			customers = append(customers, entry.Name())
		case lists.have(entry):
			order.published++
		default:
			others = append(others, entry.Name())
		}
	}
	slices.Sort(customers)
	slices.Sort(others)
	order.names = slices.Concat(customers, others)
	return order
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
