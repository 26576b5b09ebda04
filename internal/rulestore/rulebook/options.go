package rulebook

import (
	"github.com/ringlimit/ringlimit/internal/customer/hiding"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// Options are the settings of a node that affect its rules.
type Options struct {
	Namer          *rules.Namer // nil unless the node hashes names
	Hiding         *hiding.Policy
	IgnorePathCase bool
	IPv6Prefix     int    // the length of the IPv6 prefix in clients' keys; 0 leaves a Set's own length
	Region         string // the node's region; empty if the cluster is not a region
}

// Apply returns the set for requests as the node's servers make them.
func (o Options) Apply(set *rules.Set) *rules.Set {
	if o.IgnorePathCase {
		set = set.IgnoringPathCase()
	}
	set = set.HashingNames(o.Namer).WithHiding(o.Hiding)
	if o.IPv6Prefix == 0 {
		return set
	}
	return set.WithIPv6Prefix(o.IPv6Prefix)
}
