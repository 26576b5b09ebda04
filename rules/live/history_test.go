package live

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/rules"
)

func TestHistoryHasTheLatestChanges(t *testing.T) {
	s := NewStore("a")
	write := func(limit int) {
		body := fmt.Appendf(nil, `{"name":"all","algorithm":"fixed_window","limit":%d,"window_s":60}`, limit)
		if _, _, err := s.Put(rules.EntityName{Kind: rules.TierEntity, Name: "free"}, body, Precondition{}); err != nil {
			t.Fatal(err)
		}
	}
	write(1)
	s.keepHistory(time.Now)
	write(1)
	if h := s.History(); len(h) > 0 {
		t.Errorf("what came before, or changed nothing: %v", h)
	}
	for limit := 2; limit <= 150; limit++ {
		write(limit)
	}
	if h := s.History(); len(h) != mostChanges || fmt.Sprint(h[mostChanges-1].Lines) != "[tier/free: all.limit: 149 -> 150]" {
		t.Errorf("%v", h)
	}
}
