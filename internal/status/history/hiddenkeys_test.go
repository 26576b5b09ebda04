package history

import (
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/status"
)

// hidingPrefix hides the keys that begin with sk_.
type hidingPrefix struct{}

func (hidingPrefix) Logged(key string) string      { return strings.ReplaceAll(key, "sk_", "~") }
func (hidingPrefix) LoggedText(text string) string { return strings.ReplaceAll(text, "sk_", "~") }

func TestStoredKeysAreHidden(t *testing.T) {
	key := func(name string) []status.Subject { return []status.Subject{{Kind: status.KeySubject, Name: name}} }
	stored := []Item{
		{Change: status.Change{Version: 1, Lines: []string{"client/sk_1: removed"}}}, // as version 0.5.0 has it
		{Change: status.Change{By: "ann", Lines: []string{`reset daily of "sk_2"`}}},
		{Change: status.Change{Version: 2, Lines: []string{"blocked/client=sk_3 a"}, Subjects: key("sk_3 a")}, Action: `banned the key "sk_3 a": spam`},
		{Change: status.Change{Version: 3, Lines: []string{"domain/edge: api_key=sk_5"}}, Action: "deleted the rule api_key=sk_5 of the domain edge"},
		{Change: status.Change{By: "bob", Lines: []string{`reset daily of "sk_4, /a"`}, Subjects: key("sk_4")}, Action: "reset the limit daily of the key sk_4"},
	}
	dir := t.TempDir()
	for range 2 { // so that there is a previous version
		if err := newFile(dir, false).save(stored, false); err != nil {
			t.Fatal(err)
		}
	}
	log := NewLog(false)
	log.SetHiding(hidingPrefix{})
	keeper := NewKeeper(KeeperConfig{Log: log, Dir: dir, Logger: slog.New(slog.DiscardHandler)})
	keeper.Load()
	log.Merge(stored) // an older member has the same items
	keeper.save()

	all, _ := json.Marshal(log.Items())
	files, _ := filepath.Glob(dir + "/*")
	for _, name := range files {
		content, _ := os.ReadFile(name)
		all = append(all, content...)
	}
	if text := string(all); len(log.Items()) != len(stored) || strings.Contains(text, "sk_") || !strings.Contains(text, `~4, /a`) {
		t.Errorf("the history has %s", text)
	}
}
