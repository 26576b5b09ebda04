package live

import (
	"context"
	"fmt"
)

// Recover fetches the rules from the other members if Load found them damaged. It fails if no member supplies
// them. Begin must not be called then, because it would put the configured rules in the place of the lost
// ones, and so undo every ban and override. Run has to be running. Recover may be called again, but not concurrently.
func (r *Rules) Recover(ctx context.Context) error {
	if r.lost == nil {
		return nil
	}
	r.puller.catchUp(ctx)
	if r.store.Summary().Digest == 0 {
		return fmt.Errorf("no other node has supplied the rules, and %w", r.lost)
	}
	r.lost = nil
	r.cfg.Logger.Warn("replaced the damaged rules with those of the other nodes; the names of the old files end in .damaged")
	return nil
}

// replaceDamaged is keepIn for a directory whose rules cannot be read. The damaged files stay in place until
// the store has something to save, so that a restart in the meantime does not take the directory for a new one.
func (s *Store) replaceDamaged(dir string) {
	damaged := FileIn(dir)
	fresh := &storeFile{store: s, file: damaged.Growing(arrayEnd), incomplete: true}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keep = func(changed []Entry) error {
		if err := damaged.SetAside(); err != nil {
			return err
		}
		s.keep = fresh.save
		return fresh.save(changed)
	}
}
