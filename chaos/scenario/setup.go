package scenario

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// setup reads what changes in how nodes are started.
func (c *compiler) setup(at string, s *setup) *Setup {
	made := &Setup{
		Nodes:      c.target(at+".nodes", s.Nodes),
		Serve:      c.serve(at+".serve", s.Serve),
		Rules:      s.Rules,
		Data:       c.dataOf(at+".data", s.Data, OwnData, NewData),
		CountersOf: c.dataOf(at+".counters_of", s.CountersOf),
		Secrets:    strings.Fields(s.Secrets),
		Back:       s.Back,
	}
	for _, name := range made.Secrets {
		if !className.MatchString(name) {
			c.wrong(at+".secrets", "%q is no name for a secret; write them like new old", name)
		}
	}
	if own := s.Certificate; own != nil {
		made.Certificate = &Certificate{own.Of, c.optional(at+".certificate.for", own.For)}
	}
	if s.Clock != "" {
		d, err := time.ParseDuration(s.Clock)
		if err != nil || d.Abs() > maxClock {
			c.wrong(at+".clock", "is %q; it must be a duration up to %v, such as 1h or -1h", s.Clock, maxClock)
		}
		made.Clock = &d
	}
	if s.Rules != "" {
		files := slices.Sorted(maps.Keys(c.made.Rules))
		c.word(at+".rules", s.Rules, append([]string{OwnRules}, files...)...)
	}
	if s.Back != nil && c.made.From == "" {
		c.wrong(at+".back", "needs the scenario's from: there is no program to go back to")
	}
	return made
}

// dataOf reads whose data directory is meant: that of a node, or one of the words.
func (c *compiler) dataOf(at, text string, words ...string) string {
	if text == "" || slices.Contains(words, text) {
		return text
	}
	n, err := strconv.Atoi(text)
	switch {
	case err != nil:
		c.wrong(at, "is %q; it must be %s", text, strings.Join(append(words, "the number of a node"), ", "))
	case !c.file.Data || c.file.Disk != "":
		c.wrong(at, "needs the scenario's data: true, without a disk for each")
	}
	c.number(at, n, 0, MaxNodes-1)
	return text
}

func (c *compiler) await(at string, a *await) *Await {
	if a.Text == "" {
		c.wrong(at+".text", "is missing; say what the nodes are to show")
	}
	return &Await{
		Nodes:  c.target(at+".nodes", a.Nodes),
		In:     View(c.word(at+".in", a.In, string(InReady), string(InLog), string(InMetrics), string(InRules))),
		Text:   a.Text,
		Within: c.span(at+".within", a.Within, 0, maxSpan),
	}
}

func (c *compiler) names(at, text string) Names {
	if c.made.Join != ByName {
		c.wrong(at, "needs the scenario's join_by: name")
	}
	return Names(c.word(at, text, string(AllNames), string(ReadyNames), string(NoNames), string(FailingNames), string(SilentNames)))
}

func (c *compiler) fill(at, nodes string, full bool) *Disk {
	if c.file.Disk == "" {
		c.wrong(at, "needs the scenario's disk, such as 8MiB: no other may be filled")
	}
	return &Disk{c.target(at, nodes), full}
}

// ruleFiles checks that each file names classes, and gives them limits that their keys can be
// judged by.
func (c *compiler) ruleFiles(all map[string]map[string]int64) map[string]map[string]int64 {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		at := "$.rule_files." + name
		if !className.MatchString(name) || name == OwnRules {
			c.wrong(at, "%q is no name for a rule file; write it like new", name)
		}
		for _, class := range slices.Sorted(maps.Keys(all[name])) {
			c.limitOf(at, at+"."+class, class, all[name][class])
		}
	}
	return all
}

func (c *compiler) limit(at string, l *limit) *Limit {
	c.limitOf(at+".counter", at+".to", l.Counter, l.To)
	return &Limit{Node: c.target(at+".node", l.Node), Class: l.Counter, To: l.To}
}

// limitOf checks a limit that a class gets in place of its own.
func (c *compiler) limitOf(atClass, atLimit, class string, limit int64) {
	i := slices.IndexFunc(c.made.Counts, func(k Class) bool { return k.Name == class })
	switch {
	case i < 0:
		c.wrong(atClass, "%q is none of the counters", class)
	case limit < 1 || limit > c.made.Counts[i].Limit:
		c.wrong(atLimit, "must be from 1 to the limit that the counter begins with (%d), by which it is judged; is %d", c.made.Counts[i].Limit, limit)
	}
}
