package live

import (
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/rulestore/replicated"
	"github.com/ringlimit/ringlimit/membership"
)

// Read merges the rules in a data directory that another process has. Unlike [Rules.Load], it saves nothing there.
func (r *Rules) Read(dir string) error {
	entries, warnings, err := replicated.NewFile(NewStore(r.cfg.Node).entries, storageIn(dir)).Load()
	warn(r.cfg.Logger, warnings)
	if err != nil {
		return err
	}
	if err := r.mergeAndWarn(entries); err != nil {
		return fmt.Errorf("%s: %w", FileIn(dir).Path(), err)
	}
	if !r.store.Empty() {
		r.endProvisional()
	}
	return nil
}

// Inherit is [Rules.Load] for a node that runs already. The directory then has the rules of both processes.
func (r *Rules) Inherit(dir string) error {
	if err := r.Read(dir); err != nil {
		r.cfg.Logger.Warn("cannot read the stored rules, so this node replaces them; copies of the old files end in .damaged", "error", err)
		return r.store.replaceDamaged(dir)
	}
	s := r.store
	s.mu.Lock()
	defer s.mu.Unlock()
	s.file = replicated.NewFile(s.entries, storageIn(dir))
	return s.file.Replace()
}

// ApplyAlone applies the configured rules of a node that has no other nodes to agree with. Its first checks would
// otherwise follow the rule file of its last run. Call it after Begin.
func (r *Rules) ApplyAlone() {
	self := r.cfg.Peers.Self()
	self.Rules = r.Summary()
	r.follower.hear(time.Now(), []membership.Member{self})
	r.applyIfDue(self)
}

// DropFormerFile deletes what a rule file has brought in an earlier run, if the node has no configured rules now.
func (r *Rules) DropFormerFile() error {
	r.spelling.Lock()
	defer r.spelling.Unlock()
	c := newConfigured(r.follower.configured())
	if !c.none() {
		return nil
	}
	s := r.store
	s.mu.Lock()
	made, err := s.change(s.changedBy(c, nil))
	s.mu.Unlock()
	diff.LogChanges(r.cfg.Logger, "a start without a rule file", diff.ForLog(s.Rules().Keys(), made))
	return err
}
