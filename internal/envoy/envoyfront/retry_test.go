package envoyfront

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
)

func TestMaxRetryWait(t *testing.T) {
	const (
		minute = `user=bo "hitsAddend":2`
		hour   = `site=a "hitsAddend":20`
		bucket = `bucket=a "hitsAddend":10`
		// Two quotas of one model.
		tenant = `backend_name=a,tenant=t`
		total  = `backend_name=a`
	)
	tests := map[string]struct {
		cfg           Config
		first, second string
		want          bool
	}{
		"short wait":            {first: minute, second: minute},
		"long wait":             {first: hour, second: hour, want: true},
		"with other headers":    {cfg: Config{Headers: &Headers{"L", "R", "T"}, PerUnitHeaders: true}, first: hour, second: hour, want: true},
		"the longest wait":      {first: hour + "; " + minute, second: hour + "; " + minute, want: true},
		"long limit has room":   {first: minute, second: "site=a; " + minute},
		"bucket has one soon":   {first: bucket, second: "bucket=a"},
		"cost above the limit":  {first: "site=a", second: `user=bo "hitsAddend":3`, want: true},
		"limit of 0":            {first: "site=a", second: `user=bo "limit":{"unit":"SECOND"}`, want: true},
		"limit of 0, no hits":   {first: "site=a", second: `user=bo "limit":{"unit":"SECOND"},"hitsAddend":0`, want: true},
		"shadow limit":          {first: minute, second: "trial=a; " + minute},
		"shadow mode":           {cfg: Config{Shadow: true}, first: hour, second: hour},
		"all quotas are long":   {first: tenant, second: tenant, want: true},
		"one quota is short":    {cfg: Config{Quota: true}, first: hour + "; " + minute, second: hour + "; " + minute},
		"another quota is free": {first: tenant + "; " + minute, second: tenant + "; " + total + "; " + minute},
		"a group needs both":    {cfg: Config{QuotaGroups: true}, first: tenant, second: tenant + "; " + total, want: true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			for _, maxWait := range []time.Duration{0, time.Minute} {
				test.cfg.MaxRetryWait = maxWait
				s := service(t, test.cfg)
				if got := ask(t, s, test.first); strings.Contains(got, "X-Should-Retry") {
					t.Errorf("an allowed request got the header: %s", got)
				}
				got := ask(t, s, test.second)
				if !strings.Contains(got, "; OVER ") || strings.Contains(got, "X-Should-Retryfalse") != (test.want && maxWait > 0) {
					t.Errorf("with a maximum of %v: %s", maxWait, got)
				}
			}
		})
	}
}

// banning denies every call by a ban that lasts this long.
type banning time.Duration

func (b banning) CheckDescriptors(_ context.Context, req *descriptor.Request) (descriptor.Response, error) {
	return descriptor.Response{Refused: true, Banned: true, BanLeft: time.Duration(b), Statuses: make([]descriptor.Status, len(req.Descriptors))}, nil
}

func TestABanDeniesEvenInShadowMode(t *testing.T) {
	for left, want := range map[time.Duration]string{0: "X-Should-Retryfalse", 1500 * time.Millisecond: "Retry-After2"} {
		s := New(Config{Checker: banning(left), Shadow: true, MaxRetryWait: time.Minute, Headers: &Headers{"L", "R", "T"}})
		if got := ask(t, s, "user=bo"); !strings.Contains(got, "; OVER ") || !strings.Contains(got, want) {
			t.Errorf("a ban for %v: %s", left, got)
		}
	}
}
