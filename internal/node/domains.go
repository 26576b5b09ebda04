package node

import (
	"net/url"
	"strings"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// hashRuleLabels keeps the values in the domains of set out of metrics, traces and the log: the credentials, or
// all values if the node hashes names. The name of a domain's rule contains these values.
func (n *Node) hashRuleLabels(set *rules.Set) {
	var hasher descriptor.Hasher
	if n.namer != nil {
		hasher = n.namer
	}
	n.metrics.SetRuleLabel(func(fullName string) string {
		escapedTier, name, _ := strings.Cut(fullName, "/")
		tier, _ := url.PathUnescape(escapedTier) // FullName has escaped it
		domain, ok := strings.CutPrefix(tier, descriptor.TierPrefix)
		if !ok {
			return fullName
		}
		return escapedTier + "/" + set.Domain(domain).HashedRuleName(name, hasher)
	})
}
