package live

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/status/history"
)

// Bounds of one item of the history. The log of the node at which a change was made has all of it.
const (
	mostLines   = 20
	longestLine = 300
)

// historian describes the changes that a store sees, and adds them to the history.
type historian struct {
	log  *history.Log
	node string
	now  func() time.Time // nil: the node still catches up, and what comes is no news

	author string // of the write that this node is making; see [Rules.By]
}

// keepHistory has changes noted from now on.
func (s *Store) keepHistory(now func() time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.history.node = s.node
	s.history.now = now
}

func (h *historian) note(changed []Entry, from, to *rules.Set) {
	if h.now == nil {
		return
	}
	written := map[Version][]rules.EntityName{}
	hasFileRecords := map[Version]bool{}
	for _, e := range changed {
		v := withoutDeletionDate(e.Version)
		about, isFileRecord := recorded(e.Name)
		if isFileRecord {
			hasFileRecords[v] = true
		}
		if (isRules(e.Name) || isRaise(e.Name) || isTable(about)) && v.Count > 0 {
			written[v] = append(written[v], about)
		}
	}
	now := h.now()
	versions := slices.SortedFunc(maps.Keys(written), Version.Compare)
	for _, v := range versions[max(0, len(versions)-history.MaxItems):] {
		changes := firstChanges(written[v], from, to)
		if len(changes) == 0 {
			continue
		}
		item := comparison{from: from, to: to, now: now, isCleanUp: strings.HasPrefix(v.Node, expiryAuthor)}.describe(changes)
		item.Version, item.Node = v.Count, v.Node
		if v.Node == h.node { // changes of other nodes may arrive at the same time
			item.By, item.Source = h.author, "a program"
			if hasFileRecords[v] {
				item.Source = "the rule file"
			}
		}
		h.log.Add(item)
	}
}

// firstChanges returns the changes of the named entities, but at most one more than an item has lines. It begins with
// tiers, which concern most clients.
func firstChanges(names []rules.EntityName, from, to *rules.Set) (changes []diff.Change) {
	slices.SortFunc(names, schema.TiersFirst)
	reported := map[rules.EntityKind]bool{} // a table sorts before the other entries of its list
	for _, name := range names {
		switch {
		case isTable(name):
			changes = append(changes, longListChanges(name.Kind, from, to)...)
			reported[name.Kind] = true
		case isRaise(name):
			changes = append(changes, raiseChanges(name, from, to)...)
		case !reported[name.Kind]:
			changes = append(changes, diff.Entity(name, from, to)...)
		}
		if len(changes) > mostLines {
			return diff.ForLog(to.Keys(), changes[:mostLines+1])
		}
	}
	return diff.ForLog(to.Keys(), changes)
}

// raiseChanges is like [rules.DiffOf], for a raise.
func raiseChanges(name rules.EntityName, from, to *rules.Set) []diff.Change {
	bodyIn := func(set *rules.Set) string {
		raise, exists := set.Raises().Get(name.Name)
		if !exists {
			return ""
		}
		_, body := raise.Entity()
		return string(body)
	}
	change := diff.Change{Entity: name, From: bodyIn(from), To: bodyIn(to)}
	if change.From == change.To {
		return nil
	}
	return []diff.Change{change}
}

// A comparison has the rules before and after a change.
type comparison struct {
	from, to  *rules.Set
	now       time.Time
	isCleanUp bool // a node has deleted what had ended
}

// describe returns the item for a result of firstChanges, without its version and author.
func (c comparison) describe(changes []diff.Change) history.Item {
	item := history.Item{Change: status.Change{Time: c.now}}
	item.Kind, item.Action = c.summarize(changes)
	for i, change := range changes {
		if i == mostLines {
			item.Lines = append(item.Lines, "… and more")
			break
		}
		item.Lines = append(item.Lines, clip(change.String(), longestLine))
		subject := subjectOf(change.Entity, c.from, c.to)
		if subject.Name != "" && !slices.Contains(item.Subjects, subject) {
			item.Subjects = append(item.Subjects, subject)
		}
	}
	return item
}

// clip shortens a text to the given number of characters.
func clip(text string, most int) string {
	if start := fmt.Sprintf("%.*s", most, text); start != text {
		return start + "…"
	}
	return text
}

// subjectOf returns the customer that an entity is about, or a Subject without a name.
func subjectOf(name rules.EntityName, from, to *rules.Set) status.Subject {
	var about rules.ListEntry
	switch {
	case name.Kind == rules.ClientEntity:
		about.Client = name.Name
	case name.Kind == rules.AccountEntity:
		about.Account = name.Name
	case isRaise(name):
		added, _ := to.Raises().Get(name.Name)
		removed, _ := from.Raises().Get(name.Name)
		about = customerOf(cmp.Or(added, removed))
	case name.Kind.IsList():
		added, _ := to.Lists().Entry(name)
		removed, _ := from.Lists().Entry(name)
		about = cmp.Or(added, removed)
	}
	return subjectOfEntry(about)
}

func subjectOfEntry(about rules.ListEntry) status.Subject {
	ip, err := netip.ParseAddr(cmp.Or(about.Client, about.IP))
	switch {
	case about.Client == "" && about.Account != "":
		return status.Subject{Kind: status.AccountSubject, Name: about.Account}
	case err == nil:
		return status.Subject{Kind: status.AddressSubject, Name: ip.String()}
	case about.Client == "" && about.IP != "": // a network
		return status.Subject{Kind: status.AddressSubject, Name: about.IP}
	}
	return status.Subject{Kind: status.KeySubject, Name: about.Client}
}

// customerOf returns the list entry that names the same customer as a raise.
func customerOf(raise rules.Raise) rules.ListEntry {
	return rules.ListEntry{Client: raise.Client, Account: raise.Account, IP: raise.IP}
}
