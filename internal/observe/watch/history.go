package watch

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/history"
	"github.com/ringlimit/ringlimit/membership"
)

// History is a node's history in its [Report]. The resets are divided because version 0.5.0 attributes each item of
// OwnResets to the reporting node, and would show a reset once for each node that has a copy.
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

// Items returns all items of a history that the node reporter has sent.
func (h *History) Items(reporter membership.NodeID) []history.Item {
	items := slices.Concat(h.OwnResets, h.OtherResets, h.Changes)
	for i := range h.OwnResets {
		items[i].Node = string(reporter) // version 0.5.0 leaves it empty
	}
	return items
}

// history merges the histories of all members.
func (s *Survey) history() []history.Item {
	var lists [][]history.Item
	for _, a := range s.Answers {
		if a.Report != nil {
			lists = append(lists, a.Report.Items(a.Member.ID))
		}
	}
	return history.Merge(lists...)
}
