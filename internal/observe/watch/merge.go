package watch

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/status/history"
	"github.com/ringlimit/ringlimit/membership"
)

// Survey is what one node knows, and what it has heard from all.
type Survey struct {
	Cluster, Node string
	Time          time.Time
	Expect        int               // how many nodes should own counters; 0: unknown
	Rules         []*algorithm.Rule // in force; the first, if there are very many
	LimitsInCode  bool              // the program brings its own limits, so it needs no rules
	Instance      bool              // the node is an instance of a service, and could use a separate cluster instead
	HasBlocks     bool              // the list blocked has entries
	Answers       []Answer          // one for each member
}

// Answer is a member's report, or why there is none.
type Answer struct {
	Member     membership.Member
	Partitions int
	Report     *Report
	Err        error
}

// Status puts the answers together.
func (s *Survey) Status() status.Cluster {
	c := status.Cluster{Name: s.Cluster, Node: s.Node, Top: status.Top{Time: s.Time}}
	var refused, near []status.Client
	for _, a := range s.Answers {
		c.Nodes = append(c.Nodes, a.node())
		r := a.Report
		if r == nil {
			c.Missing = append(c.Missing, string(a.Member.ID))
			continue
		}
		c.Traffic = addTraffic(c.Traffic, r.Traffic)
		c.Estimated = c.Estimated || r.Refused.Estimated || r.Near.Estimated
		c.RefusedTruncated = c.RefusedTruncated || r.Refused.Truncated
		c.NearTruncated = c.NearTruncated || r.Near.Truncated
		refused, near = append(refused, r.Refused.Clients...), append(near, r.Near.Clients...)
		c.Departures = append(c.Departures, r.Departures...)
	}
	refused, near = rank(refused, near)
	c.Refused, _ = topOf(refused)
	c.Near, _ = topOf(near)
	c.RefusedTruncated = c.RefusedTruncated || len(c.Refused) < len(refused)
	c.NearTruncated = c.NearTruncated || len(c.Near) < len(near)
	c.Rules, c.Departures = s.rules(), mergeDepartures(c.Departures)
	items := s.history()
	c.History, c.Resets = history.Show(items)
	c.Region = mergeRegion(c.Nodes)
	c.Problems = s.problems(&c)
	return c
}

// Recent returns all denials and changes in the answers.
func (s *Survey) Recent() (recent status.Recent) {
	var denials []status.Client
	for _, a := range s.Answers {
		if a.Report == nil {
			recent.DenialsIncomplete = true
			continue
		}
		denials = append(denials, a.Report.Refused.Clients...)
		recent.DenialsIncomplete = recent.DenialsIncomplete || a.Report.Refused.Estimated
	}
	recent.Denials, _ = rank(denials, nil)
	changes, resets := history.Show(s.history())
	recent.Changes = slices.Concat(changes, resets)
	slices.SortStableFunc(recent.Changes, func(a, b status.Change) int { return b.Time.Compare(a.Time) })
	return recent
}

func (a *Answer) node() status.Node {
	n := status.Node{ID: string(a.Member.ID), State: a.Member.State.String(), Version: a.Member.Version, Zone: a.Member.Zone, Partitions: a.Partitions}
	if a.Report == nil {
		n.Silent = a.Err.Error()
		return n
	}
	n.Health, n.Latest = a.Report.Health, latest(a.Report.Traffic, 1)
	return n
}

// latest is the sum of the last n steps.
func latest(traffic []status.Counts, n int) (all status.Counts) {
	for _, c := range traffic[max(0, len(traffic)-n):] {
		all = sum(all, c)
	}
	return all
}

// addTraffic lays the ends side by side, so that clocks play no part.
func addTraffic(all, more []status.Counts) []status.Counts {
	all = append(make([]status.Counts, max(0, len(more)-len(all))), all...)
	end := all[len(all)-len(more):]
	for i := range more {
		end[i] = sum(end[i], more[i])
	}
	return all
}

// fold makes one item of those that have the same key.
func fold[T any, K comparable](all []T, key func(T) K, both func(a, b T) T) map[K]T {
	folded := map[K]T{}
	for _, item := range all {
		if before, ok := folded[key(item)]; ok {
			item = both(before, item)
		}
		folded[key(item)] = item
	}
	return folded
}

// first lists the first items by an order.
func first[T any, K comparable](all map[K]T, most int, order func(a, b T) int) []T {
	return slices.SortedFunc(maps.Values(all), order)[:min(len(all), most)]
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// listedClient identifies an entry in a list of clients.
type listedClient struct {
	rule, client string
	shadow       bool
}

// rank merges and sorts both lists. A client that is in both stays in the list of refused ones only.
func rank(refused, near []status.Client) (_, _ []status.Client) {
	key := func(c status.Client) listedClient { return listedClient{c.Rule, c.Client, c.Shadow} }
	both := func(a, b status.Client) status.Client {
		if b.Last.After(a.Last) {
			a, b = b, a
		}
		a.Count, a.Since = a.Count+b.Count, earlier(a.Since, b.Since)
		return a
	}
	over, under := fold(refused, key, both), fold(near, key, both)
	for k := range over {
		delete(under, k)
	}
	return slices.SortedFunc(maps.Values(over), mostOften), slices.SortedFunc(maps.Values(under), leastLeft)
}

// topOf cuts a result of rank. Dry runs have their own room, so neither kind of row pushes the other off the list.
func topOf(ranked []status.Client) (top []status.Client, truncated bool) {
	rows := map[bool]int{} // by Shadow
	for _, c := range ranked {
		rows[c.Shadow]++
		if rows[c.Shadow] <= mostListed {
			top = append(top, c)
		}
	}
	return top, len(top) < len(ranked)
}

// enforcedFirst puts the rows of dry runs last.
func enforcedFirst(a, b status.Client) int {
	switch {
	case a.Shadow == b.Shadow:
		return 0
	case a.Shadow:
		return 1
	}
	return -1
}

func mostOften(a, b status.Client) int {
	return cmp.Or(enforcedFirst(a, b), cmp.Compare(b.Count, a.Count), cmp.Compare(a.Rule, b.Rule), cmp.Compare(a.Client, b.Client), b.Last.Compare(a.Last))
}

func leastLeft(a, b status.Client) int {
	share := func(c status.Client) float64 { return float64(c.Remaining) / float64(c.Limit) }
	return cmp.Or(enforcedFirst(a, b), cmp.Compare(share(a), share(b)), mostOften(a, b))
}

func mergeDepartures(all []status.Departure) []status.Departure {
	key := func(d status.Departure) [2]string { return [2]string{d.Node, d.Boot} }
	return first(fold(all, key, func(a, b status.Departure) status.Departure {
		a.Time, a.Lost = earlier(a.Time, b.Time), a.Lost && b.Lost // not all hear in time that a node drains
		return a
	}), mostListed, func(a, b status.Departure) int { return cmp.Or(b.Time.Compare(a.Time), cmp.Compare(a.Node, b.Node)) })
}
