package envoyfront

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
)

// holder takes so long to give each request a hold, and notes what is settled.
type holder struct {
	takes   time.Duration
	settled []descriptor.Settlement
}

func (h *holder) CheckDescriptors(_ context.Context, req *descriptor.Request) (descriptor.Response, error) {
	if ends := req.Settlements(); ends != nil {
		h.settled = append(h.settled, ends...)
		return descriptor.Response{}, nil
	}
	time.Sleep(h.takes)
	return descriptor.Response{Hold: "id", Statuses: make([]descriptor.Status, len(req.Descriptors))}, nil
}

func TestAHoldIsNamedOrEnded(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		timeout, takes, hangUp time.Duration
		named                  bool
	}{
		{20 * ms, 14 * ms, time.Hour, true},
		{20 * ms, 16 * ms, time.Hour, false},
		{20 * ms, 2 * ms, ms, false},
		{4 * ms, 2 * ms, time.Hour, true},
		{time.Second, 900 * ms, time.Hour, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
			defer cancel()
			time.AfterFunc(c.hangUp, cancel)
			h := &holder{takes: c.takes}
			out, err := New(Config{Checker: h, Metadata: c.timeout == time.Second}).ShouldRateLimit(ctx, request(t, "user=bo"))
			if !c.named {
				if out.GetOverallCode() != code(true) || fmt.Sprint(h.settled) != "[{id 0}]" {
					t.Errorf("%+v: %v, %v, settled %v", c, out, err, h.settled)
				}
			} else if err != nil || h.settled != nil || out.RequestHeadersToAdd[0].Value != "id" || out.DynamicMetadata.AsMap()[descriptor.HoldKey] != "id" {
				t.Errorf("%+v: %v, %v, settled %v", c, out, err, h.settled)
			}
		})
	}
}
