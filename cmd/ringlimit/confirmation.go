package main

import (
	"fmt"
	"strings"

	adminapi "github.com/ringlimit/ringlimit/internal/admin"
)

// warnUnlessStored warns if some nodes have not stored a change.
func (c *command) warnUnlessStored(result adminapi.Confirmation) {
	if result.Unconfirmed {
		fmt.Fprintln(c.stderr, "warning: no other node has stored the change; it may be lost if this node fails")
	}
	if len(result.UnreachedNodes) > 0 {
		names := printable(strings.Join(result.UnreachedNodes, ", "))
		fmt.Fprintf(c.stderr, "warning: %s did not confirm the change, and may still use the old rules\n", names)
	}
}
