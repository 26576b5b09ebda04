// Package history keeps the list of recent rule changes and resets that operators read.
//
// Each node has a [Log]. It notes the rule changes that reach it, but only the node that makes a change or a reset
// knows the author. A [Keeper] therefore copies the log to the other members, and to the data directory. Logs are
// merged item by item, so they can be exchanged in any order and any number of times.
package history

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/ringlimit/ringlimit/internal/status"
)

// Kind is the sort of work that an item records. Each author has a quota for each kind.
type Kind string

const (
	Edit   Kind = ""       // any change of the rules that has no other kind
	Ban    Kind = "ban"    // a ban was made or lifted
	Reset  Kind = "reset"  // counters were reset
	Expiry Kind = "expiry" // something that had ended was deleted; nobody is its author
)

// Item is one rule change or reset. Its JSON form is part of the peer protocol and of the data directory. A stored
// item that dates from version 0.5.0 has only the fields of the Change.
type Item struct {
	status.Change

	Kind Kind `json:"kind,omitempty"`
	// Action is the sentence without its author, such as "banned the key mallory".
	Action string `json:"action,omitempty"`
	// Source takes the place of the author if the change did not come through the admin API, as in "the rule file".
	Source string `json:"source,omitempty"`
	// Hashed means that a node with hashed names has described the item.
	Hashed bool `json:"hashed,omitempty"`
}

// IsReset reports whether the item is a reset, and not a change of the rules.
func (it *Item) IsReset() bool { return it.Version == 0 }

// Shown returns the item as the admin API shows it.
func (it *Item) Shown() status.Change {
	change := it.Change
	change.Sentence = it.sentence()
	if it.Kind == Expiry {
		change.Node, _, _ = strings.Cut(it.Node, " ") // the version of a cleanup may have a time after "(expired)"
	}
	return change
}

func (it *Item) sentence() string {
	switch {
	case it.Kind == Expiry:
		return it.Action
	case it.Action != "":
		return it.author() + " " + it.Action
	case len(it.Lines) == 0:
		return it.author() + " changed the rules"
	case it.IsReset():
		return it.author() + " " + strings.Join(it.Lines, ", ")
	}
	return it.author() + " changed the rules: " + it.Lines[0]
}

// author returns who made the item, without the address, which differs from one connection to the next.
func (it *Item) author() string {
	switch {
	case it.By == "":
		return cmp.Or(it.Source, "somebody")
	case strings.HasPrefix(it.By, "admin token from "):
		return "an admin token"
	case strings.HasPrefix(it.By, "unauthenticated caller at "):
		return "an unauthenticated caller"
	}
	if end := strings.LastIndex(it.By, " at "); end > 0 {
		return it.By[:end]
	}
	return it.By
}

// host returns the author's address without its port, or "".
func (it *Item) host() string {
	address := it.By[strings.LastIndexByte(it.By, ' ')+1:]
	return address[:max(0, strings.LastIndexByte(address, ':'))]
}

// identity is equal for all copies of an item.
type identity struct {
	version uint64
	node    string
	reset   string
}

func (it *Item) identity() identity {
	id := identity{version: it.Version, node: it.Node}
	if it.IsReset() {
		id.reset = fmt.Sprint(it.Time.UnixNano(), it.By, it.Lines)
	}
	return id
}

// combine returns the best account of a change from two copies. The node that made the change has the best account,
// because other nodes may have received several changes as one.
func combine(a, b Item) Item {
	if isBetter(&b, &a) {
		a, b = b, a
	}
	if a.Action == "" && b.Action != "" { // a stored item from version 0.5.0
		b.Time, b.By = a.Time, a.By
		return b
	}
	return a
}

func isBetter(a, b *Item) bool {
	switch {
	case (a.By == "") != (b.By == ""):
		return a.By != ""
	case (a.Source == "") != (b.Source == ""):
		return a.Source != ""
	case a.By != "": // the times differ only if the cluster has lost its rules and has used a version again
		return a.Time.After(b.Time)
	}
	return a.Time.Before(b.Time)
}
