package consequence

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/ringlimit/ringlimit/internal/customer/hiding"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/text/phrase"
)

const (
	maxLines     = 20
	maxNameBytes = 80
)

// subject is the entity that a sentence is about.
type subject struct {
	rules.EntityName
	secret bool
}

// subjectOf returns the subject for an entity that may name a key.
func (c *change) subjectOf(name rules.EntityName, secret bool) subject {
	name, _ = hiding.Entity(name, nil, c.after.Keys().Hiding.Logged)
	return subject{name, secret}
}

// String returns a name that is safe to log and to print.
func (s subject) String() string {
	if s.secret {
		return string(s.Kind) + "/(secret)"
	}
	name := clip(s.Name)
	if strings.ContainsFunc(name, func(c rune) bool { return !strconv.IsPrint(c) }) {
		name = strconv.Quote(name)
	}
	return string(s.Kind) + "/" + name
}

func clip(name string) string { return phrase.Clip(name, maxNameBytes) }

// sentences collects sentences, and combines those that differ only in the name of their subject.
type sentences map[predicate]*group

type predicate struct {
	kind rules.EntityKind
	text string
}

type group struct {
	predicate
	first subject // by name
	size  int64
}

func (s sentences) add(about subject, text string) {
	key := predicate{about.Kind, text}
	g := s[key]
	if g == nil {
		g = &group{predicate: key, first: about}
		s[key] = g
	}
	g.size++
	if about.Name < g.first.Name {
		g.first = about
	}
}

// kindOrder puts the entities that affect most customers first, so that their lines are never left out.
var kindOrder = []rules.EntityKind{rules.TierEntity, rules.AccountEntity, rules.ClientEntity, rules.BlockedEntity, rules.ExemptEntity}

func compareGroups(a, b *group) int {
	return cmp.Or(
		cmp.Compare(slices.Index(kindOrder, a.kind), slices.Index(kindOrder, b.kind)),
		cmp.Compare(b.size, a.size),
		cmp.Compare(a.first.Name, b.first.Name),
		cmp.Compare(a.text, b.text),
	)
}

func (s sentences) lines() []string {
	groups := slices.SortedFunc(maps.Values(s), compareGroups)
	var lines []string
	for _, g := range groups[:min(len(groups), maxLines)] {
		who := g.first.String()
		if g.size > 1 {
			who += " and " + humanize.Comma(g.size-1) + " more"
		}
		lines = append(lines, who+": "+g.text)
	}
	if more := len(groups) - maxLines; more > 0 {
		lines = append(lines, fmt.Sprintf("%s more like these are not shown", humanize.Comma(int64(more))))
	}
	return lines
}
