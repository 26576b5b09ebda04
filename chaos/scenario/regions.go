package scenario

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
)

// Region is one of the clusters of a run that has several. Each has the scenario's number of nodes.
type Region struct {
	Name   string `yaml:"name"`
	Weight int    `yaml:"weight"`
	Later  bool   `yaml:"later"` // it neither runs nor is on the list until steps say so
}

// Global is the scope of rules that hold over all regions.
const Global = "global"

// Everywhere stands for all regions together, or for the one cluster of a run without regions.
const Everywhere = "all"

// RegionStep is something that happens to a whole region.
type RegionStep struct {
	Name string       `yaml:"name"`
	Do   RegionAction `yaml:"do"`
}

// RegionAction says what.
type RegionAction string

// StartRegion starts its nodes, with a list that has it, and KillRegion kills them. ListRegion puts it on the
// list of all that run, and GoneRegion marks it there as gone.
const (
	StartRegion RegionAction = "start"
	KillRegion  RegionAction = "kill"
	ListRegion  RegionAction = "list"
	GoneRegion  RegionAction = "gone"
)

// Links is the state of all links between regions from here on.
type Links string

// The states of links.
const (
	LinksCut    Links = "cut"
	LinksHealed Links = "healed"
)

const maxWeight = 100

var regionName = regexp.MustCompile(`^[a-z][a-z0-9]{0,30}$`)

// readRegions adds the file's regions to a scenario whose network and start are known.
func (c *compiler) readRegions(f *file, s *Scenario) {
	for i, r := range f.Regions {
		at := fmt.Sprintf("$.regions[%d]", i)
		if !regionName.MatchString(r.Name) || r.Name == Everywhere || c.hasRegion(r.Name) {
			c.wrong(at+".name", "%q is no name for a region, or is there twice; write it like eu", r.Name)
		}
		c.number(at+".weight", r.Weight, 1, maxWeight)
		s.Regions = append(s.Regions, r)
	}
	if f.LinkDelay != "" {
		c.needRelays("$.link_delay")
		s.LinkDelay = c.span("$.link_delay", f.LinkDelay, 0, longestDelay)
	}
	if len(f.Regions) > 0 && (s.Start != OneByOne || s.Join != ByRunning || len(f.Rules) > 0) {
		c.wrong("$.regions", "do not go with start, join_by or rule_files")
	}
	if n := len(f.Regions) * s.Nodes; n > MaxNodes {
		c.wrong("$.regions", "have %d nodes together; at most %d are allowed", n, MaxNodes)
	}
}

func (c *compiler) needRelays(at string) {
	if c.made.Net != Loopback {
		c.wrong(at, "needs network: loopback; on other networks, use the step cut")
	}
	if len(c.made.Regions) == 0 {
		c.wrong(at, "needs the scenario's regions")
	}
}

func (c *compiler) hasRegion(name string) bool {
	return slices.ContainsFunc(c.made.Regions, func(r Region) bool { return r.Name == name })
}

// region checks the name of a region, which may also be one of the words.
func (c *compiler) region(at, name string, words ...string) {
	if !c.hasRegion(name) && !slices.Contains(words, name) {
		c.wrong(at, "%q is none of the scenario's regions", name)
	}
}

func (c *compiler) regionStep(at string, r *RegionStep) *RegionStep {
	c.region(at+".name", r.Name)
	do := c.word(at+".do", string(r.Do), string(StartRegion), string(KillRegion), string(ListRegion), string(GoneRegion))
	return &RegionStep{r.Name, RegionAction(do)}
}

func (c *compiler) links(at, text string) Links {
	c.needRelays(at)
	return Links(c.word(at, text, string(LinksCut), string(LinksHealed)))
}

// demand reads how a load is spread over regions.
func (c *compiler) demand(at string, weights map[string]int) map[string]int {
	for _, name := range slices.Sorted(maps.Keys(weights)) {
		c.region(at, name)
		c.number(at+"."+name, weights[name], 1, maxWeight)
	}
	return weights
}
