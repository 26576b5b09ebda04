package remote

import (
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

func dryRun(onFailure limit.OnFailure) limit.Request {
	return limit.Request{Key: "ann", Limit: &limit.CallerLimit{Name: "api", Limit: 1, Window: time.Hour, OnFailure: onFailure, Shadow: true}}
}

func TestAnOutageFailsNoDryRun(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil, func(cfg *Config) { cfg.OnFailure = limit.FailDeny })
		f.stop()
		c, err := client.New(client.Config{Addresses: f.cfg.Client.Addresses, Dial: f.cfg.Client.Dial})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		for _, onFailure := range []limit.OnFailure{limit.FailLocal, limit.FailLocal, limit.FailDeny} {
			req := dryRun(onFailure)
			results := []client.Result{{Verdict: f.check(req)}, {}, {}, {}}
			results[1].Verdict, results[1].Err = c.Check(t.Context(), req)
			results[2].Verdict, results[2].Err = c.Wait(t.Context(), req)
			_, results[3].Verdict, results[3].Err = c.Reserve(t.Context(), req)
			batch, err := c.CheckBatch(t.Context(), []limit.Request{req})
			if err != nil {
				t.Fatal(err)
			}
			for i, r := range append(results, batch...) {
				if r.Err != nil || !r.Verdict.Allowed || len(r.Verdict.Limits()) != 1 {
					t.Errorf("on_failure %v, call %d: %+v", onFailure, i, r)
				}
			}
		}
		if _, err := c.CheckBatch(t.Context(), []limit.Request{dryRun(limit.FailLocal), {Key: "ann"}}); err == nil {
			t.Error("a batch with an enforced limit got no error")
		}
	})
}

func TestADryRunIsRefundedWhereItWasCounted(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		f.stop()
		req := dryRun(limit.FailLocal)
		if _, err := f.RefundCharged(t.Context(), req, f.check(req)); err != nil {
			t.Fatal(err)
		}
		if v := f.check(req); !v.Limits()[0].Allowed {
			t.Errorf("after the refund: %+v", v.Limits())
		}
	})
}

func TestADryRunMarksNoRouteAsExempt(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		req := dryRun(limit.FailLocal)
		f.check(req)
		if keys := f.denials.keysOf(&req); f.denials.exemptSlot(keys.route).Load() == keys.route {
			t.Error("a flood on this route would reach the servers")
		}
	})
}

func TestARefundForgetsTheDenialOfALongKey(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		req := limit.Request{Key: strings.Repeat("k", 100_000), Limit: &limit.CallerLimit{Name: "api", Limit: 1, Window: time.Hour}}
		first, second := f.check(req), f.check(req)
		_, err := f.RefundCharged(t.Context(), req, first)
		if third := f.check(req); err != nil || !first.Allowed || second.Allowed || !third.Allowed {
			t.Errorf("allowed: %v, %v, %v; the refund: %v", first.Allowed, second.Allowed, third.Allowed, err)
		}
	})
}
