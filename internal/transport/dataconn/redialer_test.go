package dataconn

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestLongFaultIsLoggedRarely(t *testing.T) {
	for reasons, want := range map[int]int{1: 1, 2: 2, 1000: freeReasons + 2} {
		var log strings.Builder
		k := NewRedialer("a peer", time.Second, slog.New(slog.NewTextHandler(&log, nil)))
		for range 2 { // an answer separates the two faults
			log.Reset()
			for second := range 150 {
				k.tell(time.Unix(int64(second), 0), fmt.Errorf("reason %d", second%reasons))
			}
			got := strings.Count(log.String(), "no stream to a peer")
			if got != want {
				t.Errorf("%d reasons in turn gave %d lines, want %d", reasons, got, want)
			}
			k.Heard()
		}
	}
}
