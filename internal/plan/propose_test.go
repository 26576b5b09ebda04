package plan

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/plan/accesslog"
	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

func TestClientsShareTheRuleForARoute(t *testing.T) {
	for _, row := range []string{"GET,/feed/KEY,KEY", "get,/feed/KEY,KEY", "GET,/feed/KEY,Bearer KEY", "GET,/feed/KEY.xml,KEY"} {
		var log strings.Builder
		log.WriteString("time,method,path,key\n")
		for _, key := range []string{"red", "green", "light.blue"} {
			fmt.Fprintf(&log, "1760097336,%s\n", strings.ReplaceAll(row, "KEY", key))
		}
		traffic := loadText(t, log.String(), accesslog.Options{Client: "key"})
		got, err := traffic.Propose(t.Context(), Wish{Spare: 1, Routes: 8})
		if err != nil || !strings.Contains(got, `"GET /feed/{id}"`) || !strings.Contains(got, "all 3 clients needed up to 1 in 1s: at most one request") {
			t.Errorf("%s: %v\n%s", row, err, got)
		}
	}
}

func TestAPageNamedLikeAUserKeepsItsRule(t *testing.T) {
	traffic := loadText(t, "time,method,path,key\n1760097336,GET,/admin.php,admin\n", accesslog.Options{Client: "key"})
	got, err := traffic.Propose(t.Context(), Wish{Spare: 1, Routes: 8})
	if err != nil || !strings.Contains(got, `"GET /admin.php"`) {
		t.Errorf("%v\n%s", err, got)
	}
}

// A sliding window merges the requests of a large burst, and counts some of them for too long.
func TestAProposedSlidingWindowHasRoomForMergedRequests(t *testing.T) {
	const peak = 300
	var lines []line
	for second := range 2 {
		for i := range peak {
			lines = append(lines, line{at: time.Duration(second)*time.Second + time.Duration(i)*100*time.Microsecond, key: "a", path: "/"})
		}
	}
	traffic := load(t, lines)
	text := must(traffic.Propose(t.Context(), Wish{Spare: 1, Routes: 8}))(t)
	result := must(traffic.Replay(t.Context(), Question{Rules: parse(t, text)}))(t)
	spec := result.Rules[0].rule.Spec
	if spec.Algorithm != limit.SlidingWindow || spec.Limit <= peak || result.Refused != 0 {
		t.Fatalf("%d requests are denied by\n%s", result.Refused, text)
	}
	smaller := rules.Rule{Name: "smaller", Algorithm: spec.Algorithm, Limit: spec.Limit - 1, Window: spec.Window}
	tighter := must(traffic.Replay(t.Context(), Question{Rules: rulestest.MustNew(rules.Tier("default", smaller))}))(t)
	if tighter.Refused == 0 {
		t.Errorf("a limit of %d denies nothing either:\n%s", smaller.Limit, text)
	}
}
