package node

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/backup"
	"github.com/ringlimit/ringlimit/rules"
)

// Restored is the result of [Node.Restore].
type Restored struct {
	Created  time.Time      // when the backup was taken
	Changes  []rules.Change // of the rules
	Counters int            // that were merged
	Expired  int            // counters that have ended since the backup
}

// Restore merges a backup into the cluster. It changes nothing until it has checked the whole backup. If it fails
// later, the result says what has changed, and Restore can be called again.
func (n *Node) Restore(ctx context.Context, from io.Reader) (r Restored, err error) {
	if err := n.checkRestorable(); err != nil {
		return r, err
	}
	upload, err := backup.Receive(n.cfg.DataDir, from)
	if err != nil {
		return r, err
	}
	defer upload.Close()
	if err := n.checkSettings(&upload.Header); err != nil {
		return r, err
	}
	r.Created = upload.Created
	r.Changes, err = n.restoreRules(ctx, upload.Contents)
	if err != nil {
		return r, err
	}
	r.Counters, err = n.restoreCounters(ctx, upload)
	if err != nil {
		return r, fmt.Errorf("the counters are only partly restored, and it is safe to try again: %w", err)
	}
	r.Expired = upload.Counters - r.Counters
	_, err = n.commit(nil, func() error { return n.rules.NoteRestored(upload.ID) })
	return r, err
}

func conflict(format string, args ...any) error {
	return &backup.ConflictError{Reason: fmt.Sprintf(format, args...)}
}

func (n *Node) checkRestorable() error {
	if err := n.Serving(); err != nil {
		return err
	}
	if !n.hasNamingKey() {
		return errNoNamingKey
	}
	return nil
}

// checkSettings refuses a backup whose counters this cluster would look for under other names, because their clients
// would get a fresh quota.
func (n *Node) checkSettings(h *backup.Header) error {
	const advice = "the backup is from a cluster with %s: %v; start the nodes with the same setting"
	switch {
	case h.IgnorePathCase != n.cfg.IgnorePathCase:
		return conflict(advice, "ignore_path_case", h.IgnorePathCase)
	case h.IPv6Prefix != n.ipv6Prefix():
		return conflict(advice, "identity.ipv6_prefix", h.IPv6Prefix)
	}
	for _, m := range append(n.others(), n.me()) {
		if names := rules.Names(m.Names); names != rules.BothNames && names.String() != h.Names {
			return conflict(advice, "names", h.Names)
		}
	}
	return nil
}

// restoreRules writes the backup's rules and naming key, and returns when all members use them.
func (n *Node) restoreRules(ctx context.Context, saved *backup.Contents) (made []rules.Change, err error) {
	change, err := n.planNaming(ctx, saved.Naming)
	if err != nil {
		return nil, err
	}
	confirmation, err := n.commit(ctx.Done(), func() error {
		set, err := n.rules.CheckRestore(saved.Rules, time.Now())
		if err != nil {
			return err
		}
		if err := n.checkListed(set); err != nil {
			return err
		}
		made, err = n.adoptNaming(change, saved.Rules)
		if err != nil {
			return err
		}
		more, err := n.rules.Restore(saved.Rules, time.Now())
		made = append(made, more...)
		return err
	})
	if err != nil || len(made) > 0 {
		n.metrics.RuleChange(err)
	}
	if err != nil {
		return made, err
	}
	if unreached := confirmation.UnreachedNodes; len(unreached) > 0 {
		return made, fmt.Errorf("no counters were restored, because the rules have not reached %s; try again", strings.Join(unreached, ", "))
	}
	return made, n.prolongReplacedKey(ctx, change)
}
