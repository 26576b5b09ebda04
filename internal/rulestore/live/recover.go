package live

import (
	"context"
	"fmt"

	"github.com/ringlimit/ringlimit/internal/rulestore/replicated"
)

// damage is a data directory whose rules cannot be read.
type damage struct {
	dir string
	err error
}

// Damaged reports whether Load found the rules damaged, and Recover has not replaced them yet.
func (r *Rules) Damaged() bool { return r.damage.Load() != nil }

// Recover fetches the rules from the other members if Load found them damaged. It fails unless some member
// supplies all of its rules. After a failure, do not call Begin: it would replace the lost rules with the
// configured rules, and so undo every ban and override. Run must be running. Recover may be called again, but
// not concurrently.
func (r *Rules) Recover(ctx context.Context) error {
	damage := r.damage.Load()
	if damage == nil {
		return nil
	}
	r.puller.catchUp(ctx)
	if !r.puller.pulledAll.Load() {
		return fmt.Errorf("no other node has supplied the rules, and %w", damage.err)
	}
	r.damage.Store(nil)
	if err := r.store.replaceDamaged(damage.dir); err != nil {
		r.cfg.Logger.Error("fetched the rules from another node, but cannot replace the damaged files", "error", err)
		return nil
	}
	r.cfg.Logger.Warn("replaced the damaged rules with those of another node; copies of the old files end in .damaged")
	return nil
}

// replaceDamaged writes the store's entries in the place of the damaged ones in dir, and keeps them there from
// now on. If that fails, the damaged files stay, so that a restart does not take the directory for a new one.
func (s *Store) replaceDamaged(dir string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.file = replicated.NewFile(s.entries, storageIn(dir))
	return s.file.ReplaceDamaged(FileIn(dir).CopyAside)
}
