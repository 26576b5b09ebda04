package joining

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/text/phrase"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/gossip"
	"github.com/ringlimit/ringlimit/membership/level"
)

// outdatedClusterLasts is how long a waiting node assumes that an outdated cluster is still running. The node
// looks at that cluster every two seconds, and one lost attempt does not mean that the cluster is gone.
const outdatedClusterLasts = 6 * time.Second

// ErrUnconverted is the reason of a node for which [Host.AwaitsConversion] is true.
var ErrUnconverted = errors.New("waiting until the nodes of 0.9.0 have converted their counters, which usually takes under a minute; " +
	"ringlimit status on one of them says what delays that; if they cannot convert, stop all nodes, and start this version on their data directories")

// outdatedOwners returns the outdated nodes that had counters a moment ago.
func outdatedOwners(nodes []gossip.Outdated, now time.Time) []gossip.Outdated {
	return slices.DeleteFunc(slices.Clone(nodes), func(node gossip.Outdated) bool {
		hasCounters := node.Owner && node.State != membership.Joining
		return !hasCounters || now.Sub(node.Seen) >= outdatedClusterLasts
	})
}

// DescribeOutdated names some outdated nodes, and says what to do about them. There must be at least one.
func DescribeOutdated(nodes []gossip.Outdated) string {
	const maxNamed = 3
	names := each.Map(nodes, func(node gossip.Outdated) string { return fmt.Sprintf("%q at %s", node.Name(), node.Gossip) })
	return fmt.Sprintf("%s %s, and has turned away %s; %s",
		level.OutdatedWarning, level.PreviousRelease, strings.Join(phrase.FirstFew(names, maxNamed), ", "), level.UpgradeAdvice)
}
