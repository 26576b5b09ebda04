package region

import (
	"fmt"
	"strings"
)

// Conversion says how far a cluster is in hiding the keys in its counters' names. Regions lend to each other under
// those names, so they convert together; see docs/internals/keys.md.
type Conversion uint32

const (
	// NotUpgraded is a cluster with a node of 0.8.0.
	NotUpgraded Conversion = iota
	// Upgraded is a cluster that could begin the conversion.
	Upgraded
	// Begun is a cluster that counts under the new names, and perhaps still under the old names too.
	Begun
)

// ConvertedSuffix ends the [Config.Naming] of a cluster that no longer counts under the old names.
const ConvertedSuffix = " hidden"

// CheckConversion returns an error that names a region which is not known to have come this far.
func (r *Regions) CheckConversion(least Conversion) error {
	p, ls := r.current(), r.links.Load()
	if !r.linked(p) {
		return nil
	}
	for _, other := range p.set.Regions() {
		if other.Name == r.cfg.Name || other.Gone {
			continue
		}
		l := ls.to(other.Name)
		if l == nil || l.state.Load().conversion < least {
			return fmt.Errorf("all regions convert together, and the region %s is not upgraded or not ready, or does not answer", other.Name)
		}
	}
	return nil
}

// namingProblem explains why two regions have different namings.
func namingProblem(here, there string) string {
	if strings.TrimSuffix(here, ConvertedSuffix) == strings.TrimSuffix(there, ConvertedSuffix) {
		return "only one of the two regions hides the keys in its counters; loans resume when all nodes of both regions are upgraded"
	}
	return "it names its counters differently: names, ignore_path_case and identity.ipv6_prefix must be the same in all regions, and so must the first secret if names are hashed"
}
