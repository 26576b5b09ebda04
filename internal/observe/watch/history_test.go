package watch

import (
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/status/history"
)

func TestResetsOfAllMembersAreMerged(t *testing.T) {
	s := survey(t, newNode(), newNode(), newNode())
	const ofVersion060 = `{"resets":[{"time":"1970-01-01T00:00:02Z","node":"n1","lines":["reset r of \"bob\""],"by":"sam at 10.0.0.7:1"}]}`
	if err := json.Unmarshal([]byte(ofVersion060), s.Answers[1].Report); err != nil {
		t.Fatal(err)
	}
	own := history.Item{Change: status.Change{Time: time.Unix(3, 0), Node: "n0", By: "ann"}, Action: "reset something"}
	s.Answers[0].Report.History = NewHistory(append(s.Answers[1].Report.Items(), own), "n0")
	s.Answers[2].Report = nil
	s.Answers[2].Err = errors.New("no answer")

	got := ""
	for _, reset := range s.Status().Resets {
		got += reset.Node + ": " + reset.Sentence + "\n"
	}
	if want := "n0: ann reset something\nn1: sam reset r of \"bob\"\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
