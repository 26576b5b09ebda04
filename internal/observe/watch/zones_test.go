package watch

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/status"
)

// surveyOfZones returns the survey of a new cluster that has one owner for each letter. The letter is the
// owner's zone, and "-" stands for no zone.
func surveyOfZones(t *testing.T, zones string) *Survey {
	var nodes []*node
	for range zones {
		nodes = append(nodes, newNode())
	}
	s := survey(t, nodes...)
	for i, zone := range zones {
		s.Answers[i].Member.Zone = strings.Trim(string(zone), "-")
		s.Answers[i].Report.Health.Started = s.Time
	}
	return s
}

func wantProblems(t *testing.T, s *Survey, want string) {
	t.Helper()
	got := ""
	for _, p := range s.Status().Problems {
		got += fmt.Sprintf("%s: %s", p.Severity, p.Text)
	}
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestZoneProblems(t *testing.T) {
	for zones, want := range map[string]string{
		"---":    "",
		"a":      "",
		"abc":    "",
		"aab":    "",
		"aabbc":  "",
		"aaaabb": "",
		"a--":    "warning: No zone is set on n1, n2",
		"aaa-":   "warning: No zone is set on n3",
		"aaa":    `notice: All counters and their replicas are in the zone "a"`,
		"aaab":   "warning: Uneven zones put up to 3.0 times the usual number of replicas on n3",
		"aaaabc": "warning: Uneven zones put up to 2.2 times the usual number of replicas on n4, n5" + `warning: The zone "a" has 4 of 6 owners`,
		"aaabc":  `warning: The zone "a" has 3 of 5 owners`,
		"aabc":   "",
	} {
		t.Run(zones, func(t *testing.T) { wantProblems(t, surveyOfZones(t, zones), want) })
	}
}

func TestZonesOfForwardersAreIgnored(t *testing.T) {
	for _, zones := range []string{"-abc", "a---", "aaab"} {
		s := surveyOfZones(t, zones)
		s.Answers[0].Member.Owner = false
		s.Answers[0].Partitions = 0
		wantProblems(t, s, "")
	}
}

func TestZoneProblemsAreNoticesDuringARollout(t *testing.T) {
	restarted := surveyOfZones(t, "a-")
	restarted.Answers[1].Report.Departures = []status.Departure{{Node: "n0", Time: restarted.Time}}
	added := surveyOfZones(t, "a-")
	added.Answers[1].Report.Health.Started = added.Time.Add(-time.Hour)

	for _, s := range []*Survey{restarted, added} {
		wantProblems(t, s, "notice: No zone is set on n1")
		s.Time = s.Time.Add(recently)
		wantProblems(t, s, "warning: No zone is set on n1")
	}
}
