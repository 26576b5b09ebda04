package watch

import (
	"fmt"

	"github.com/ringlimit/ringlimit/internal/status"
)

// LargeFleet is the number of members from which a separate cluster costs a service less than embedded nodes do.
// docs/performance.md has the measurements.
const LargeFleet = 20

// LargeFleetAdvice is what the log and the status of such a service recommend.
const LargeFleetAdvice = "Each instance pays for a connection to every other. To save memory and CPU time, run a separate cluster, and set RINGLIMIT_SERVERS instead of RINGLIMIT_JOIN; see docs/servers.md."

// ofFleetSize recommends a separate cluster to a service with many instances.
func (f *findings) ofFleetSize() {
	if len(f.Nodes) >= LargeFleet {
		f.add(status.Notice, fmt.Sprintf("The cluster has %d members", len(f.Nodes)), LargeFleetAdvice)
	}
}
