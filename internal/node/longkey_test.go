package node

import (
	"errors"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

const fivePerHour = `tiers: {default: [{name: all, algorithm: fixed_window, limit: 5, window: 1h}]}`

// Every call finds the counter that the middleware has used for a key that is too long or is not UTF-8.
func TestKeyThatNeedsAHash(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		n := start(t, m.config(t, 0, parseRules(t, fivePerHour)))
		defer stop(t, n)
		c, _, stopServer := serveGRPC(t, m, n)
		defer stopServer()
		ctx := t.Context()
		served := n.Middleware(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		for _, key := range []string{strings.Repeat("k", limit.MaxKeyBytes+1), "caf\xe9"} {
			r := httptest.NewRequest("GET", "/", nil)
			r.Header.Set("X-API-Key", key)
			served.ServeHTTP(httptest.NewRecorder(), r)
			req := limit.Request{Key: key}
			expectLeft := func(call string, want int64, err error) {
				t.Helper()
				v := check(t, n, limit.Request{Key: keytext.Hash(key), Peek: true})
				if err != nil || v.Remaining != want {
					t.Errorf("%s of %.9q: %d remain, %v; want %d", call, key, v.Remaining, err, want)
				}
			}
			expectLeft("Wait", 3, n.Wait(ctx, req))
			_, err := c.Wait(ctx, req)
			expectLeft("the client's Wait", 2, err)
			batch := []limit.Request{req}
			n.CheckAll(ctx, batch, func(_ int, _ *limit.Verdict, failure error) { err = failure })
			expectLeft("CheckAll", 1, err)
			if batch[0].Key != key {
				t.Error("CheckAll has changed its argument")
			}

			at, locateErr := n.Locate(ctx, req)
			usage, usageErr := n.Usage(ctx, req)
			lookup, lookupErr := n.Lookup(ctx, req)
			customer, customerErr := n.FindCustomer(ctx, status.Subject{Name: key}, limit.Request{})
			_, explainErr := n.ExplainJSON(req)
			if err := errors.Join(locateErr, usageErr, lookupErr, customerErr, explainErr); err != nil {
				t.Fatal(err)
			}
			if at.Verdict.Remaining != 1 || usage.Limits[0].Used != 4 || lookup.Limits[0].Used != 4 || customer.Limits[0].Used != 4 {
				t.Errorf("got %+v\n%+v\n%+v\n%+v", at, usage, lookup, customer)
			}

			_, err = n.Reset(ctx, req, "")
			expectLeft("Reset", 5, err)
			check(t, n, req)
			_, err = n.ResetCustomer(ctx, status.ResetRequest{Subject: status.Subject{Kind: status.KeySubject, Name: key}}, "")
			expectLeft("ResetCustomer", 5, err)
		}

		longest := strings.Repeat("k", limit.MaxKeyBytes)
		if at, err := n.Locate(ctx, limit.Request{Key: longest}); err != nil || at.Name != longest {
			t.Errorf("a key of %d bytes: %+v, %v", len(longest), at, err)
		}
		_, err := n.PutClient(longest+"k", []byte(`{"rules":[]}`), live.Precondition{})
		if _, ok := errors.AsType[*rules.Error](err); !ok || !strings.Contains(err.Error(), "is 513 bytes long; at most 512") {
			t.Errorf("PutClient: %v", err)
		}
	})
}

func TestEveryEntryPointAcceptsHugeNumbersAndLongKeys(t *testing.T) {
	t.Parallel()
	const huge = math.MaxInt64
	limits := []limit.CallerLimit{
		{Limit: huge, Window: time.Hour},
		{Limit: huge, Calendar: limit.CalendarMonth},
		{Limit: 5, Window: time.Hour, Estimate: huge},
		{Limit: huge, Algorithm: limit.Concurrency},
		{Limit: huge, Window: time.Hour, Algorithm: limit.SlidingWindowLog},
	}
	for _, bucket := range []limit.Algorithm{limit.TokenBucket, limit.LeakyBucket} {
		for _, n := range []int64{5, huge} {
			limits = append(limits, limit.CallerLimit{Limit: n, Window: time.Hour, Algorithm: bucket, Burst: huge})
		}
	}
	bubble.Test(t, func(t *testing.T) {
		set := parseRules(t, fivePerHour)
		entries, _ := entryPoints(t, set, rules.PlainNames)
		limiter := ringlimittest.New(rulestest.Public(set))
		entries["ringlimittest"] = viaGo(t, limiter, limiter.Check)
		for name, entry := range entries {
			for i, l := range limits {
				l.Name = "api"
				key := strings.Repeat("k", 10_000+i)
				first := entry(checkVerb, limit.Request{Key: key, Limit: &l})
				second := entry(checkVerb, limit.Request{Key: keytext.Hash(key), Limit: &l})
				isCounted := second.Remaining == first.Remaining-1 || l.Algorithm == limit.Concurrency
				if !first.Allowed || !second.Allowed || !isCounted {
					t.Errorf("%s, %+v:\n%s\n%s", name, l, first, second)
				}
			}
		}
	})
}
