package plan

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/plan/accesslog"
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
