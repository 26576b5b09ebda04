package overload

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// slowLoad can send 200 checks a second, half of which fail.
func slowLoad() Load {
	return Load{Nodes: 2, InFlight: 10, Check: func(_ context.Context, node int) error {
		time.Sleep(100 * time.Millisecond)
		if node == 1 {
			return errors.New("no verdict")
		}
		return nil
	}}
}

func TestSaturate(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		got := slowLoad().Saturate(t.Context(), time.Second)
		if got != (Totals{Offered: 200, Sent: 200, Answered: 100, Took: time.Second}) {
			t.Errorf("the totals are %+v", got)
		}
	})
}

func TestArrivalsDoNotWaitForAnswers(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		got := slowLoad().Offer(t.Context(), 2000, time.Second)
		if got.Offered != 2000 || got.Sent != 200 || got.Answered != 100 {
			t.Errorf("the totals are %+v", got)
		}
	})
}
