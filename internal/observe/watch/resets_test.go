package watch

import (
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/status"
)

func TestAuthorSurvivesAnEarlierClock(t *testing.T) {
	made := status.Change{Time: time.Unix(9, 0), Version: 1, Node: "a", By: "sam"}
	received := status.Change{Time: time.Unix(8, 0), Version: 1, Node: "a"}
	for _, reports := range [][]status.Change{{made, received}, {received, made}} {
		if merged := mergeHistory(reports); len(merged) != 1 || merged[0].By != "sam" {
			t.Errorf("got %+v", merged)
		}
	}
}

func TestResetsOfAllMembersAreMerged(t *testing.T) {
	answer := func(id membership.NodeID, seconds ...int64) Answer {
		report := &Report{}
		for _, s := range seconds {
			report.Resets = append(report.Resets, status.Change{Time: time.Unix(s, 0)})
		}
		return Answer{Member: membership.Member{ID: id}, Report: report}
	}
	survey := Survey{Answers: []Answer{answer("a", 1, 3), {}, answer("b", 2)}}
	var nodes []string
	for _, reset := range survey.mergeResets() {
		nodes = append(nodes, reset.Node)
	}
	if !slices.Equal(nodes, []string{"a", "b", "a"}) {
		t.Errorf("got %v", nodes)
	}
}
