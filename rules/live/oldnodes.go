package live

import (
	"fmt"
	"strings"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/rules"
)

// maxOldBody is the size of the largest domain that versions up to 0.2.0 can read. They drop a
// larger domain, together with its previous limits, and then allow all of its requests.
const maxOldBody = 4 << 20

// checkReadable refuses an entity that another member would drop because of its size.
func checkReadable(peers Peers, e Entry) error {
	if len(e.Body) <= maxOldBody || peers == nil {
		return nil
	}
	for _, other := range peers.Others() {
		if mayBeOld(other, peers.Self()) {
			text := fmt.Sprintf("is %d bytes long as JSON, but node %s runs a version that may read at most %d; upgrade that node first",
				len(e.Body), other.Name(), maxOldBody)
			return &rules.Error{Problems: []rules.Problem{{File: e.Name.String(), Line: 1, Column: 1, Text: text}}}
		}
	}
	return nil
}

// mayBeOld reports whether a member may run version 0.2.0 or earlier. A build without a release
// number counts as old, unless this node runs the same build.
func mayBeOld(other, self membership.Member) bool {
	if other.Version == self.Version {
		return false
	}
	for _, prefix := range []string{"v0.0.", "v0.1.", "v0.2.0"} {
		if strings.HasPrefix(other.Version, prefix) {
			return true
		}
	}
	return !strings.HasPrefix(other.Version, "v")
}
