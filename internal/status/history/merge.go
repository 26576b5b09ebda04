package history

import (
	"cmp"
	"slices"
	"sort"

	"github.com/ringlimit/ringlimit/internal/status"
)

// The bounds of a history. A script that bans or resets all day uses a token just as a person does, so the two cannot
// be told apart. Instead, each author has a quota for each kind of item, and a busy author displaces its own items.
const (
	// MaxItems is the size of the history.
	MaxItems = 300
	// MaxPerQuota is how many items of one kind the history keeps for one author.
	MaxPerQuota = 100
	// reservedPerQuota is how many of those items are kept in preference to the further items of other quotas.
	reservedPerQuota = 20
	// reservedPerHost is how many items from one host are kept in preference to the further items of their quota.
	reservedPerHost = 10
)

type quota struct {
	author string
	kind   Kind
}

func (it *Item) quota() quota {
	if it.Kind == Expiry {
		return quota{kind: Expiry}
	}
	if it.IsReset() { // a stored item from version 0.5.0 has no kind
		return quota{it.author(), Reset}
	}
	return quota{it.author(), it.Kind}
}

// Merge returns the items of all lists, newest first. It combines the copies of an item, and applies the bounds.
func Merge(lists ...[]Item) []Item {
	var merged []Item
	positions := map[identity]int{}
	for _, list := range lists {
		for _, item := range list {
			id := item.identity()
			if i, seen := positions[id]; seen {
				merged[i] = combine(merged[i], item)
				continue
			}
			positions[id] = len(merged)
			merged = append(merged, item)
		}
	}
	sort.Slice(merged, func(i, j int) bool { return newestFirst(merged[i], merged[j]) < 0 })
	return trim(merged)
}

func newestFirst(a, b Item) int {
	return cmp.Or(b.Time.Compare(a.Time), cmp.Compare(b.Version, a.Version), cmp.Compare(b.Node, a.Node), cmp.Compare(b.By, a.By))
}

// byPreference returns the positions of items that are sorted newest first, in the order in which they fill their
// quotas. The latest items from each host come first, because a script and a person may share a token.
func byPreference(items []Item) []int {
	type origin struct {
		quota quota
		host  string
	}
	used := map[origin]int{}
	var reserved, further []int
	for i := range items {
		o := origin{items[i].quota(), items[i].host()}
		used[o]++
		if used[o] <= reservedPerHost {
			reserved = append(reserved, i)
		} else {
			further = append(further, i)
		}
	}
	return slices.Concat(reserved, further)
}

// trim applies the bounds to items that are sorted newest first.
func trim(items []Item) []Item {
	used := map[quota]int{}
	var reserved, further []int
	for _, i := range byPreference(items) {
		q := items[i].quota()
		used[q]++
		switch {
		case used[q] <= reservedPerQuota:
			reserved = append(reserved, i)
		case used[q] <= MaxPerQuota:
			further = append(further, i)
		}
	}
	slices.Sort(reserved)
	slices.Sort(further)
	chosen := slices.Concat(reserved, further)
	chosen = chosen[:min(len(chosen), MaxItems)]
	slices.Sort(chosen)
	kept := make([]Item, len(chosen))
	for i, position := range chosen {
		kept[i] = items[position]
	}
	return kept
}

// Show returns the result of [Merge] as the admin API shows it. Both lists have the newest first. Changes are ordered
// by version, because clocks may differ. But an expiry has the version that follows the entry's own, however old that
// is, so it is placed by its time.
func Show(items []Item) (changes, resets []status.Change) {
	var expiries []status.Change
	for i := range items {
		switch item := &items[i]; {
		case item.IsReset():
			resets = append(resets, item.Shown())
		case item.Kind == Expiry:
			expiries = append(expiries, item.Shown())
		default:
			changes = append(changes, item.Shown())
		}
	}
	sort.Slice(changes, func(i, j int) bool {
		a, b := changes[i], changes[j]
		return cmp.Or(cmp.Compare(b.Version, a.Version), cmp.Compare(b.Node, a.Node)) < 0
	})
	position := 0
	for _, expiry := range expiries {
		for position < len(changes) && changes[position].Time.After(expiry.Time) {
			position++
		}
		changes = slices.Insert(changes, position, expiry)
		position++
	}
	return changes, resets
}
