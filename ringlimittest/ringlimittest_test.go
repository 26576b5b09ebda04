package ringlimittest_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

func Example() {
	l := ringlimittest.New(rules.MustNew(rules.Tier("default", rules.PerMinute("all", 1))))
	handler := l.Middleware(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	get := func() int {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequest("GET", "/", nil))
		return w.Code
	}
	fmt.Println(get(), get())
	l.Advance(time.Minute)
	fmt.Println(get())
	// Output:
	// 200 429
	// 200
}

func ExampleLimiter_Wait() {
	l := ringlimittest.New(rules.MustNew(rules.Tier("default", rules.Paced("stripe", 2, time.Second, 100))))
	began := l.Now()
	for range 3 {
		err := l.Wait(context.Background(), limit.Request{Key: "stripe"})
		fmt.Println(l.Now().Sub(began), err)
	}
	// Output:
	// 0s <nil>
	// 500ms <nil>
	// 1s <nil>
}

// summary is a verdict without its times.
func summary(v limit.Verdict, err error) string {
	text := fmt.Sprintln(v.Allowed, v.Reason, v.Source, v.Limit, v.Remaining, v.Held, v.InUse, err)
	if v.Rule != nil {
		text += v.Rule.FullName()
	}
	for _, l := range v.Limits() {
		text += "[" + summary(l, nil) + "]"
	}
	return text
}

// The windows are so long that the node's clock, which runs, makes no difference.
func TestLawDecidesAsANode(t *testing.T) {
	const year = 8760 * time.Hour
	shadow, strict := rules.Per("trial", 3, year), rules.Per("org", 11, year).CountBy("attribute org").For("/org")
	shadow.Shadow, strict.DenyMissing = true, true
	set := rules.MustNew(
		rules.Tier("default", rules.Per("user", 5, year), rules.Per("address", 13, year).CountBy("ip"), strict),
		rules.Tier("gold", rules.Per("user", 7, year), shadow))
	node, err := node.Start(t.Context(), node.Config{Name: "node", Rules: rulestest.Internal(set), Peer: "127.0.0.1:0", Gossip: "127.0.0.1:0", Deadline: time.Minute / 2})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Leave(context.Background())
	ctx, runs := t.Context(), 0
	rapid.Check(t, func(t *rapid.T) {
		runs++
		l := ringlimittest.New(set)
		for range 30 {
			req := limit.Request{
				Key:     fmt.Sprint(runs, rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "key")),
				Route:   rapid.SampledFrom([]string{"GET /", "GET /org"}).Draw(t, "route"),
				Tier:    rapid.SampledFrom([]string{"", "", "gold", "unknown"}).Draw(t, "tier"),
				Cost:    rapid.Int64Range(-1, 6).Draw(t, "cost"),
				Peek:    rapid.IntRange(0, 4).Draw(t, "peek") == 4,
				Claimed: rapid.Bool().Draw(t, "claimed"),
			}
			if rapid.Bool().Draw(t, "known") {
				req.IP, req.Attributes = netip.AddrFrom4([4]byte{10, byte(runs >> 16), byte(runs >> 8), byte(runs)}), map[string]string{"org": fmt.Sprint(runs)}
			}
			want, wantErr := node.Check(ctx, req)
			got, err := l.Check(ctx, req)
			switch rapid.IntRange(0, 5).Draw(t, "refund") {
			case 4:
				want, wantErr = node.RefundCharged(ctx, req, want)
				got, err = l.RefundCharged(ctx, req, got)
			case 5:
				want, wantErr = node.Refund(ctx, req)
				got, err = l.Refund(ctx, req)
			}
			if got.Rule != nil && want.Rule != nil && got.Remaining*want.Limit == want.Remaining*got.Limit && got.Limits() != nil {
				got.Rule, got.Limit, got.Remaining = want.Rule, want.Limit, want.Remaining // time decides which of two equals binds
			}
			if got, want := summary(got, err), summary(want, wantErr); got != want {
				t.Fatalf("%+v:\n%s\nwant\n%s", req, got, want)
			}
		}
	})
}

func TestWaitSaysWhenItIsOfNoUse(t *testing.T) {
	l := ringlimittest.New(rules.MustNew(rules.Tier("default", rules.PerHour("all", 1))))
	err := l.Wait(t.Context(), limit.Request{Key: "a", Cost: 2})
	if denied, ok := errors.AsType[*limit.DeniedError](err); !ok || denied.Verdict.Reason != limit.CostExceedsLimit {
		t.Errorf("%v, want a denial", err)
	}
}
