package admin

import (
	"encoding/json"
	"net/http"
	"slices"
	"time"
	"weak"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
)

const bansPath = "/v1/bans"

// defaultListedBans is how many bans a request without the parameter max gets.
const defaultListedBans = 100

// BanList is an overview of the active bans. Unlike GET /v1/blocked, it stays small enough for the dashboard to poll.
type BanList struct {
	// Bans has the first of the bans that were made by hand or are in the rule file. Keys and accounts come first.
	Bans []status.Block `json:"bans"`
	// Total is the number of all such bans.
	Total int `json:"total"`
	// Published is the number of addresses and networks of published lists, which Bans and Total leave out.
	Published int `json:"published"`
}

func (s *server) listBans(w http.ResponseWriter, r *http.Request) error {
	most, err := maxParameter(r, defaultListedBans)
	if err != nil {
		return err
	}
	n, err := s.node()
	if err != nil {
		return err
	}
	order := s.banOrderAt(n, time.Now())
	list := BanList{Total: len(order.names), Published: order.published}
	for _, name := range order.names[:min(len(order.names), most)] {
		if block, ok := blockOf(n, blockedName(name)); ok {
			list.Bans = append(list.Bans, block)
		}
	}
	return writePrivate(w, list)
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
func (s *server) banOrderAt(n *node.Node, now time.Time) *banOrder {
	set := n.Rules()
	order := s.banOrder.Load()
	if order == nil || !order.isCurrent(set, now) {
		order = orderBans(n, set, now)
		s.banOrder.Store(order)
	}
	return order
}

func (o *banOrder) isCurrent(set *rules.Set, now time.Time) bool {
	hasEnded := !o.until.IsZero() && !now.Before(o.until)
	return o.rules.Value() == set && !now.Before(o.from) && !hasEnded
}

func orderBans(n *node.Node, set *rules.Set, now time.Time) *banOrder {
	order := &banOrder{rules: weak.Make(set), from: now.Round(0)} // bans end by the wall clock, which may be set back
	published := publishedLists{node: n, byReason: map[string]bool{}}
	var customers, others []string
	for entry := range set.Lists().All(rules.BlockedEntity) {
		if entry.Expired(now) {
			continue
		}
		if !entry.Until.IsZero() && (order.until.IsZero() || entry.Until.Before(order.until)) {
			order.until = entry.Until
		}
		switch {
		case entry.Client != "" || entry.Account != "":
			customers = append(customers, entry.Name())
		case published.have(entry):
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
	doc, exists := n.Entity(name)
	var e rules.ListEntry
	err := json.Unmarshal(doc.Body, &e)
	bans := n.Bans(name) // a manual ban comes first
	if !exists || err != nil || len(bans) == 0 {
		return status.Block{}, false
	}
	return status.Block{
		IP: e.IP, Client: e.Client, Account: e.Account, Route: e.Route, Until: e.Until,
		Entry: name.Name, Reason: e.Reason, Source: string(bans[0].Source), ETag: doc.ETag,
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
		isList = slices.ContainsFunc(p.node.Bans(blockedName(entry.Name())), func(ban lists.Ban) bool {
			return ban.Source == lists.ListBan && ban.Reason == entry.Reason
		})
		p.byReason[entry.Reason] = isList
	}
	return isList
}
