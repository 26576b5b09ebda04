package nodeapi

import (
	"context"
	"io"
	"time"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/node/backups"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// Backup writes the rules, bans and counters of the whole cluster to w. The backup reveals clients' keys or, if names
// are hashed, the key of that hash. If counters may be missing, for example because two nodes are down, the error is a
// *status.IncompleteError. After an error, what was written cannot be restored.
func (n *Node) Backup(ctx context.Context, w io.Writer) error {
	return node.BackupsOf(n.node).Take(ctx, w)
}

// PartialBackup is like [Node.Backup], but takes the counters that are there. If others may be missing, it marks the
// backup as partial and returns the reason.
func (n *Node) PartialBackup(ctx context.Context, w io.Writer) (reason string, err error) {
	return node.BackupsOf(n.node).TakePartial(ctx, w)
}

// RestoreOptions change what [Node.RestoreWith] does. Set at most one of ReplaceRules and KeepRules.
type RestoreOptions struct {
	// DryRun checks the backup and reports what a restore would do, but changes nothing.
	DryRun bool
	// ReplaceRules writes the backup's rules even if the cluster has restored this backup before.
	ReplaceRules bool
	// KeepRules restores only the counters.
	KeepRules bool
}

// Restored is the result of [Node.Restore].
type Restored struct {
	Created  time.Time      // when the backup was taken
	Changes  []rules.Change // the changes of the rules; empty in a dry run
	Counters int            // how many counters were merged
	Expired  int            // how many counters have ended since the backup

	Partial  string             // why the backup may lack counters; empty if it is complete
	Repeated bool               // the cluster has restored this backup before
	Added    []rules.EntityName // the items of the rules that the cluster did not have
	Replaced []rules.EntityName // the items that the cluster had in another form
	Skipped  []rules.EntityName // the items that differ from the backup, but were left alone
	Banned   []rules.EntityName // the entries of blocked among Added and Replaced that ban anew or for longer
	Effects  []string           // what the change of the rules means for clients, in sentences
	Warnings []string           // the effects that are probably not intended, and a warning if no other node has confirmed the restore
}

// Restore merges a backup from [Node.Backup] into the cluster, and never lowers a counter. It checks the whole backup
// before it changes anything. If it fails later, it is safe to call it again.
//
// The first restore of a backup replaces the items of the rules that have the same names. Restoring the same backup
// again leaves the rules alone, so that it does not undo later changes.
func (n *Node) Restore(ctx context.Context, backup io.Reader) (Restored, error) {
	return n.RestoreWith(ctx, backup, RestoreOptions{})
}

// RestoreWith is [Node.Restore] with options.
func (n *Node) RestoreWith(ctx context.Context, backup io.Reader, options RestoreOptions) (Restored, error) {
	r, err := node.BackupsOf(n.node).Restore(ctx, backup, backups.RestoreOptions(options))
	return Restored(r), err
}
