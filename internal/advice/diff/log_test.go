package diff

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

func TestLoggedChangesAreBounded(t *testing.T) {
	var log strings.Builder
	LogChanges(slog.New(slog.NewTextHandler(&log, nil)), "me", []Change{
		{Entity: schema.EntityName{Kind: schema.TierEntity, Name: "free"}, Rule: "all", Field: "limit", From: "1", To: "2"},
		{To: strings.Repeat("é", maxLogged)},
	})
	short, long, _ := strings.Cut(log.String(), "\n")
	if !strings.HasSuffix(short, `msg="rules changed" by=me entity=tier/free rule=all field=limit from=1 to=2`) {
		t.Errorf("logged %s", short)
	}
	if len(long) > maxLogged+200 || !strings.Contains(long, "… (8192 bytes)") {
		t.Errorf("logged %d bytes", len(long))
	}
}
