package scenario

import (
	"fmt"
	"slices"
	"time"
)

func (c *compiler) audit(at, text string) time.Duration {
	c.made.Audits = true
	return c.span(at, text, 0, maxSpan)
}

func (c *compiler) costs(path string, k *counter) []int {
	for i, cost := range k.Costs {
		c.number(fmt.Sprintf("%s[%d]", path, i), cost, 1, int(k.Limit))
	}
	return k.Costs
}

// linkClasses marks the classes that other classes name in their field with.
func (c *compiler) linkClasses(all []Class) {
	for i := range all {
		for j, name := range all[i].With {
			path := fmt.Sprintf("$.counters[%d].with[%d]", i, j)
			other := slices.IndexFunc(all, func(o Class) bool { return o.Name == name })
			switch {
			case other < 0 || other == i:
				c.wrong(path, "is %q; it must be the name of another counter", name)
			case slices.Index(all[i].With, name) != j:
				c.wrong(path, "%s is there twice", name)
			default:
				all[other].ByAttribute = true
			}
		}
	}
}

// checkAudited reports the classes that do not fit the scenario. Only an audit can judge costs and several rules, and
// an audit knows nothing of holds.
func (c *compiler) checkAudited(all []Class) {
	for i := range all {
		class := &all[i]
		path := fmt.Sprintf("$.counters[%d]", i)
		switch {
		case c.made.Audits && (class.Holds() || class.Once):
			c.wrong(path, "cannot be audited; the step audit needs counters without holds and without once")
		case !c.made.Audits && len(class.Costs) > 0:
			c.wrong(path+".costs", "needs the step audit")
		case !c.made.Audits && len(class.With) > 0:
			c.wrong(path+".with", "needs the step audit")
		}
	}
}
