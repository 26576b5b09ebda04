package rulefile

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestMessagesHaveNoKeys(t *testing.T) {
	const tiers = "tiers:\n  default: []\n  pro: []\n"
	for _, mistake := range []string{
		"clients:\n  sk_live_1: {tier: gold}",
		"clients:\n  Bearer sk_live_1.a: {tier: gold}",
		"clients:\n  sk_live_1: {tier: pro}\n  sk_live_1: {tier: pro}",
		"clients:\n  sk_live_1: {tier: pro",
		"clients:\n  sk_live_1:\n    tier: pro\n    sk_live_2: {tier: pro}",
		"clients:\nsk_live_1: {tier: pro}",
		"clients:\n  '\"sk_live_1\"': {tier: pro}",
		"clients: [sk_live_1]",
		"clients: sk_live_1",
		"clients:\n  sk_live_1: {tier: pro}", // a warning: nothing limits the client
		"clients:\n  sk_live_1: {rules: [{name: a, route_pattern: 'GET /a/:id', algorithm: fixed_window, limit: 1, window: 1h}]}",
		"blocked: [sk_live_1]",
		"blocked: [{ip: sk_live_1}]",
		"blocked:\n  - client sk_live_1",
		"exempt: [{client: sk_live_1, until: soon}]",
	} {
		name := filepath.Join(t.TempDir(), "rules.yaml")
		if err := os.WriteFile(name, []byte(tiers+mistake), 0o600); err != nil {
			t.Fatal(err)
		}
		var log bytes.Buffer
		file, set, err := Open(Source{Name: name, HideKeys: true}, slog.New(slog.NewTextHandler(&log, nil)))
		if err != nil {
			log.WriteString(err.Error())
		} else {
			file.LogWarnings(set)
		}
		if log.Len() == 0 || strings.Contains(log.String(), "sk_live") {
			t.Errorf("for %q, the log has %s", mistake, &log)
		}
	}
}
