package main

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

func TestSupervisorHearsChangesUntilTheNodeHangs(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var heard []string
		began, hanging := time.Now(), make(chan struct{})
		stop := supervisor{func(state string) { heard = append(heard, state) }, 8 * time.Second}.follow(func() string {
			switch since := time.Since(began); {
			case since < time.Second:
				return "STATUS=joining"
			case since > 5*time.Second:
				<-hanging
			}
			return "READY=1"
		})
		time.Sleep(time.Minute)
		synctest.Wait()
		if want := []string{"STATUS=joining", "READY=1", "WATCHDOG=1", "WATCHDOG=1"}; !slices.Equal(heard, want) {
			t.Errorf("got %q, want %q", heard, want)
		}
		close(hanging)
		stop()
	})
}
