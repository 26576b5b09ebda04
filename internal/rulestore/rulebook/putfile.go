package rulebook

import (
	"github.com/ringlimit/ringlimit/internal/advice/consequence"
	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
)

// Applied says what [Book.PutFile] has done, or would do. It names keys as the file does, unless they are secret.
type Applied struct {
	Written   []string `json:"written"` // such as "tier/free"
	Unchanged int      `json:"unchanged"`
	// Skipped counts the list entries that have expired, or that would shorten an active block.
	Skipped int `json:"skipped"`
	// Kept counts the active entities that the file lacks.
	Kept int `json:"kept"`

	DryRun bool `json:"dry_run,omitzero"`
	// Effects and Warnings are those of a [consequence.Report]. [WrittenFile.AddConsequences] sets them.
	Effects  []string `json:"effects,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
}

// WrittenFile is the result of [Book.PutFile].
type WrittenFile struct {
	Applied
	// These are for the log, so they have the names under which the entities are stored.
	Changes        []diff.Change
	StoredWarnings []string

	live.Confirmation

	plan          *filePlan  // nil if nothing differs
	before, after *rules.Set // the cluster's rules
}

// AddConsequences sets the effects and warnings. That takes seconds for a large file, so the caller must hold up no
// other write meanwhile.
func (w *WrittenFile) AddConsequences() {
	if w.plan == nil {
		return
	}
	planned, _ := w.plan.active.WithLenient(w.plan.differing)
	report := consequence.Of(w.plan.active, planned, w.plan.now)
	w.Effects = report.Effects
	w.Warnings = report.Warnings
	if len(w.Warnings) > 0 && !w.DryRun {
		w.StoredWarnings = consequence.Of(w.before, w.after, w.plan.now).Warnings
	}
}

// PutFile writes every entity of a rule file that differs from the cluster's rules, all or none. It deletes nothing,
// and waits like [Book.PutEntity], even if nothing differs. It ignores the conditions of p. In a *[rules.Error], the
// Field of each problem names an entity.
func (b *Book) PutFile(file *rules.Set, p live.Precondition) (w WrittenFile, err error) {
	if p.DryRun {
		return b.putFileHere(file, true)
	}
	confirmation, err := b.CommitRules(p.Abandoned, b.cfg.Rules.By(p.Author, func() (err error) {
		w, err = b.putFileHere(file, false)
		return err
	}))
	if err != nil || len(w.Written) > 0 {
		b.cfg.Metrics.RuleChange(err)
	}
	w.Confirmation = confirmation
	return w, err
}

func (b *Book) putFileHere(file *rules.Set, dryRun bool) (w WrittenFile, err error) {
	plan, err := b.planFile(file)
	if err != nil {
		return w, err
	}
	w.Applied = plan.result
	w.DryRun = dryRun
	if len(plan.stored) == 0 {
		return w, nil
	}
	w.before = b.cfg.Rules.Shared()
	w.Changes, err = b.cfg.Rules.PutAll(plan.stored, dryRun)
	if err != nil {
		return WrittenFile{}, plan.naming(err)
	}
	w.plan = plan
	w.after = b.cfg.Rules.Shared()
	return w, nil
}
