package envoyfront

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

func TestDebugLog(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		for descriptors, want := range map[string]string{
			"usr_id=u":          `matches no limit" domain=web descriptor="usr_id=u"`,
			"user=ann":          `descriptor="user=ann" limit=user_a* requests_per_unit=3 unit=MINUTE`,
			"user=admin":        `limit=user_admin unlimited=true`,
			"user=bo; report=x": `replaces" domain=web descriptor="user=bo"`,
			`x=y "limit":{"requestsPerUnit":9,"unit":"HOUR"}`: `limit=override requests_per_unit=9`,
		} {
			for level, logged := range map[slog.Level]bool{slog.LevelDebug: true, slog.LevelInfo: false} {
				var log strings.Builder
				ask(t, service(t, Config{Logger: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: level}))}), descriptors)
				if strings.Contains(log.String(), want) != logged {
					t.Errorf("%s at level %v: %s", descriptors, level, &log)
				}
			}
		}
	})
}
