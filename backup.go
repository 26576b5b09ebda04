package ringlimit

import (
	"context"
	"io"
	"time"

	"github.com/ringlimit/ringlimit/rules"
)

// Backup writes the rules, bans and counters of the whole cluster to w. The backup reveals clients' keys or, if names
// are hashed, the key of that hash. After an error, what was written cannot be restored.
func (n *Node) Backup(ctx context.Context, w io.Writer) error { return n.node.Backup(ctx, w) }

// Restored is the result of [Node.Restore].
type Restored struct {
	Created  time.Time      // when the backup was taken
	Changes  []rules.Change // the changes of the rules
	Counters int            // how many counters were merged
	Expired  int            // how many counters have ended since the backup
}

// Restore merges a backup from [Node.Backup] into the cluster, and never lowers a counter. It checks the whole backup
// before it changes anything. If it fails later, it is safe to call it again.
func (n *Node) Restore(ctx context.Context, backup io.Reader) (Restored, error) {
	r, err := n.node.Restore(ctx, backup)
	return Restored(r), err
}
