package remote

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// The timer of a frozen instance fires late, perhaps after the instance's next request.
func TestASpareChargeDoesNotOutlastAFreeze(t *testing.T) {
	for name, test := range map[string]struct {
		frozenFor   time.Duration
		wantPays    bool
		wantRefunds int
	}{
		"no freeze":              {0, true, 1},
		"the shelf life is over": {5 * time.Second, false, 1},
		"the charge has expired": {time.Minute, false, 0},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				refunds := 0
				spares := newSpareCharges(func(*limit.Request) { refunds++ })
				req := limit.Request{Key: "ann"}
				keys := newDenials().keysOf(&req)
				rule := &algorithm.Rule{Name: "outer"}
				rule.Window = time.Minute
				checked := limit.Verdict{Allowed: true, Rule: rule.Public(), Source: limit.SourceForwarded, ResetAfter: time.Minute}
				if !spares.keep(now()-int64(test.frozenFor), &keys, &req, &checked, time.Millisecond) {
					t.Fatal("the charge was not kept")
				}

				v, pays := spares.take(now(), keys.request)
				if pays {
					spares.keep(now(), &keys, &req, &v, time.Millisecond)
				}
				time.Sleep(2 * repeatFor)
				spares.close()
				if pays != test.wantPays || refunds != test.wantRefunds {
					t.Errorf("the charge pays for a request: %t, and is refunded %d times", pays, refunds)
				}
			})
		})
	}
}
