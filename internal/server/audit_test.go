package server

import (
	"context"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
)

// diary records the changes that are logged.
type diary struct {
	slog.Handler
	mu    sync.Mutex
	lines []map[string]string
}

func newDiary() *diary { return &diary{Handler: slog.DiscardHandler} }

func (d *diary) WithAttrs([]slog.Attr) slog.Handler { return d }

func (d *diary) Enabled(context.Context, slog.Level) bool {
	runtime.Gosched() // another change may overtake this one here
	return true
}

func (d *diary) Handle(_ context.Context, r slog.Record) error {
	line := map[string]string{"msg": r.Message}
	r.Attrs(func(a slog.Attr) bool { line[a.Key] = a.Value.String(); return true })
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lines = append(d.lines, line)
	return nil
}

// Although the changes come at the same time and by three ways, each log line continues from
// the result of the line before.
func TestAuditLinesHaveTheOrderOfTheChanges(t *testing.T) {
	d, i := newDiary(), alone()
	i.audit = slog.New(d)
	r := live(t, i)
	api := r.adminHandler()
	ask127(api, "PUT", "/v1/limits/free", []byte(oneLimit(1)))
	var all sync.WaitGroup
	const writers, each = 4, 25
	for w := range writers {
		all.Go(func() {
			for n := range each {
				body := oneLimit(2 + w*each + n)
				if w > 0 {
					ask127(api, "PUT", "/v1/limits/free", []byte(body))
				} else if err := r.editor.Apply(parsed(t, `{"tiers":{"free":`+body[len(`{"rules":`):len(body)-1]+`}}`), "SIGHUP"); err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
	now := "1"
	for _, line := range d.lines[1:] {
		if line["field"] != "limit" || line["from"] != now {
			t.Fatalf("after %s came %v", now, line)
		}
		now = line["to"]
	}
	if body := ask127(api, "GET", "/v1/limits/free", nil).Body.String(); len(d.lines) != 1+writers*each || !strings.Contains(body, `"limit":`+now+`,`) {
		t.Errorf("%d lines, the last led to %s; in force is %s", len(d.lines), now, body)
	}
}

func parsed(t *testing.T, file string) *rules.Set {
	set, err := rules.Parse("rules.yaml", []byte(file))
	if err != nil {
		t.Error(err)
	}
	return set
}
