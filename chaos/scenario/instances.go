package scenario

import (
	"fmt"
	"slices"
)

// maxInstances keeps the longest freeze below a minute; see package serverless.
const maxInstances = 8

// instances reads how many instances get the load. They have only the checks of chaos/service.
func (c *compiler) instances(f *file, s *Scenario) int {
	if f.Instances == 0 {
		return 0
	}
	if s.Net != Loopback || len(s.Regions) > 0 || s.Start == BySteps {
		c.wrong("$.instances", "need one cluster on loopback that runs before the first step")
	}
	for i := range f.Counters {
		for _, field := range setFields(&f.Counters[i]) {
			if !slices.Contains(platformCounterFields(), field) {
				c.wrong(fmt.Sprintf("$.counters[%d].%s", i, field), "cannot be combined with instances")
			}
		}
	}
	if f.Holds != nil {
		c.wrong("$.holds", "cannot be combined with instances")
	}
	return c.number("$.instances", f.Instances, 1, maxInstances)
}
