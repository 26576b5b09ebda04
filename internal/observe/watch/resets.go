package watch

import (
	"github.com/ringlimit/ringlimit/internal/base/sorting"
	"github.com/ringlimit/ringlimit/status"
)

// NoteReset adds a reset to the history, at the current time.
func (r *Recorder) NoteReset(reset status.Change) {
	reset.Time = r.cfg.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.resets = push(r.resets, reset, mostListed)
}

// mergeResets returns the latest resets of all members, newest first.
func (s *Survey) mergeResets() (resets []status.Change) {
	for _, a := range s.Answers {
		if a.Report == nil {
			continue
		}
		for _, reset := range a.Report.Resets {
			reset.Node = string(a.Member.ID)
			resets = append(resets, reset)
		}
	}
	sorting.Sort(resets, func(a, b status.Change) int { return b.Time.Compare(a.Time) })
	return resets[:min(len(resets), mostListed)]
}
