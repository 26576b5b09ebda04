package admin

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
)

func TestWarningOfUndoneChangesIsBounded(t *testing.T) {
	var output bytes.Buffer
	log := slog.New(slog.NewTextHandler(&output, nil))
	warnOfUndone(log, "SIGHUP", nil)
	var undone []rules.Change
	for i := range 25 {
		client := rules.EntityName{Kind: rules.ClientEntity, Name: fmt.Sprint("c", i)}
		undone = append(undone, rules.Change{Entity: client, Field: "tier"}, rules.Change{Entity: client, Field: "account"})
	}
	warnOfUndone(log, "SIGHUP", undone)
	got := output.String()
	if strings.Count(got, "\n") != 1 || !strings.Contains(got, `changes=50 entries="[client/c0 client/c1 `) || !strings.HasSuffix(got, "client/c19]\" more_entries=5\n") {
		t.Errorf("the log has %s", got)
	}
}
