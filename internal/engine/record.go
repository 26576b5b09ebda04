package engine

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/customer/privacy"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/observe/watch"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// record tells the recorder of a client that one limit has refused, or that is near the limit.
func (e *Engine) record(counter []byte, isSecret bool, mode algorithm.Mode, v *limit.Verdict) {
	if mode == algorithm.Take && watch.Remarkable(v) && e.cfg.Recorder != nil {
		e.cfg.Recorder.Note(counter, v, func() (string, status.Subject) {
			return e.cfg.Privacy.ListedAs(e.shownCounter(counter, isSecret))
		})
	}
}

// recordMissing records all requests that lack the same value as one client. When a gateway drops a
// header, every client is refused, and the list should show that cause.
func (e *Engine) recordMissing(w *match.Winner, mode algorithm.Mode, v *limit.Verdict) {
	if mode == algorithm.Take && e.cfg.Recorder != nil {
		counter := []byte(w.Rule.Tier + "/" + w.Rule.Name + "/" + w.Missing)
		e.cfg.Recorder.Note(counter, v, func() (string, status.Subject) {
			return "(requests without " + w.Missing + ")", status.Subject{}
		})
	}
}

// recordDescriptor is record for a descriptor of Envoy.
func (e *Engine) recordDescriptor(d *descriptor.Descriptor, s *descriptor.Status, v *limit.Verdict) {
	if watch.Remarkable(v) && e.cfg.Recorder != nil {
		e.cfg.Recorder.Note(s.Counter(), v, func() (string, status.Subject) {
			text := privacy.Clip(s.Client(d.Pairs, e.cfg.Privacy.ShowDescriptor))
			return text, status.Subject{Kind: status.DescriptorSubject, Name: text}
		})
	}
}
