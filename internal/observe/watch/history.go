package watch

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/status/history"
	"github.com/ringlimit/ringlimit/membership"
)

// History is a node's history in its [Report]. The resets are divided because the previous release sends them in
// two lists.
type History struct {
	Changes     []history.Item `json:"history"`
	OwnResets   []history.Item `json:"resets,omitempty"`
	OtherResets []history.Item `json:"other_resets,omitempty"`
}

// NewHistory returns the history that the node self reports.
func NewHistory(items []history.Item, self membership.NodeID) (h History) {
	for _, item := range items {
		switch {
		case !item.IsReset():
			h.Changes = append(h.Changes, item)
		case item.Node == string(self):
			h.OwnResets = append(h.OwnResets, item)
		default:
			h.OtherResets = append(h.OtherResets, item)
		}
	}
	return h
}

// Items returns all items of the history.
func (h *History) Items() []history.Item {
	return slices.Concat(h.OwnResets, h.OtherResets, h.Changes)
}

// history merges the histories of all members.
func (s *Survey) history() []history.Item {
	var lists [][]history.Item
	for _, a := range s.Answers {
		if a.Report != nil {
			lists = append(lists, a.Report.Items())
		}
	}
	return history.Merge(lists...)
}
