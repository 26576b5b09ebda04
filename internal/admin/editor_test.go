package admin

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"maps"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/rulebook"
)

// If this version could not read the old rules, the log has their whole text, also when they
// are deleted.
func TestAuditOfWhatCannotBeRead(t *testing.T) {
	const newer = `{"rules":[],"region":"eu"}`
	for _, is := range []string{"", `{"rules":[{"name":"a","algorithm":"token_bucket","limit":1,"window":"1m"}]}`} {
		var log bytes.Buffer
		e := &Editor{audit: slog.New(slog.NewJSONHandler(&log, nil))}
		written := rulebook.Written{Was: []byte(newer), Name: "free"}
		if is != "" {
			written.Is = []byte(is)
		}
		change := Change{Entity: rules.EntityName{Kind: rules.TierEntity, Name: "free"}}
		change.Author = Author{Address: "x", Token: true}.String()
		e.logWrite(new(rules.Set), new(rules.Set), change, written)
		var line map[string]string
		err := json.Unmarshal(log.Bytes(), &line) // fails for two lines
		delete(line, "time")
		want := map[string]string{"level": "INFO", "msg": "rules changed", "by": "admin token from x", "entity": "tier/free", "rule": "", "field": "", "from": newer, "to": is}
		if err != nil || !maps.Equal(line, want) {
			t.Errorf("%s (%v), want %v", &log, err, want)
		}
	}
}
