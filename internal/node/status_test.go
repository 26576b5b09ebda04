package node

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/codes"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

func TestStatusOfAnIncident(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := cluster(t, m, 3, parseRules(t, handoverRules))
		for i := range 90 { // most refusals are those of deny caches
			check(t, nodes[i%3], limit.Request{Key: "flood"})
		}
		askAll(t, t.Context(), nodes[1], []limit.Request{{Key: "flood"}, {Key: "flood", Peek: true}, {Key: "near", Cost: 41}, {Key: "far", Cost: 40}})
		putLimits(t, nodes[2], "new", window(7))
		time.Sleep(6 * time.Second)
		c := nodes[0].Status(t.Context())
		if len(c.Problems) > 0 || len(c.Refused) != 1 || len(c.Near) != 1 || len(c.History) != 1 {
			t.Fatalf("%+v", c)
		}
		got := fmt.Sprintln(c.Refused[0].Client, c.Refused[0].Count, c.Near[0].Client, c.Near[0].Remaining, c.Rules[0].Limit, c.Rules[0].Allowed, c.History[0].Node)
		if want := "flood 41 near 9 50 per 24h, sliding_window_log 52 node-2\n"; got != want {
			t.Errorf("got %swant %s", got, want)
		}

		m.kill(2)
		if c = nodes[0].Status(t.Context()); c.Problems[0].Text != "No answer from node-2" || len(c.Missing) != 1 {
			t.Errorf("%+v", c)
		}
		time.Sleep(10 * time.Second)
		stop(t, nodes[1])
		time.Sleep(time.Second)
		if c = nodes[0].Status(t.Context()); len(c.Problems) != 1 || !strings.HasSuffix(c.Problems[0].Text, "ago: node-2") || len(c.Departures) != 2 || len(c.History) != 1 {
			t.Errorf("%+v", c)
		}
		nodes[2].close(t.Context())
		stop(t, nodes[0])
	})
}

func TestStatusKeepsSecrets(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Config)
		shown  bool // a value that is not named like a credential
	}{
		"plain":  {func(*Config) {}, true},
		"hashed": {func(cfg *Config) { cfg.Names = rules.HashedNames }, false},
		"both":   {func(cfg *Config) { cfg.Names = rules.BothNames }, false},
	} {
		bubble.Test(t, func(t *testing.T) {
			cfg := newMemory().config(t, 0, parseRules(t, handoverRules))
			c.change(&cfg)
			n := start(t, cfg)
			defer stop(t, n)
			domain := `{"descriptors":[{"key":"plan","value":"free","descriptors":[{"key":"user","rate_limit":{"unit":"day","requests_per_unit":10}}]}]}`
			if _, err := n.PutDomain("edge", []byte(domain), live.Precondition{}); err != nil {
				t.Fatal(err)
			}
			check(t, n, limit.Request{Key: "sk_key", Secret: true, Cost: 51})
			pairs := []descriptor.Pair{{Key: "plan", Value: "free"}, {Key: "user", Value: "sk_value"}}
			if _, err := n.CheckDescriptors(t.Context(), &descriptor.Request{Domain: "edge", Descriptors: []descriptor.Descriptor{{Pairs: pairs, Hits: 9}}}); err != nil {
				t.Fatal(err)
			}
			top := n.Status(t.Context()).Top
			all, _ := json.Marshal(top)
			has := func(text string) bool { return strings.Contains(string(all), text) }
			if len(top.Refused) != 1 || !has("plan=free,user=") || !has(`"remaining":1,`) || has("sk_key") || has("sk_value") != c.shown {
				t.Errorf("%s: %s", name, all)
			}
		})
	}
}

func TestStatusOfWhatHasNoCounterOrNoRoom(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := cluster(t, newMemory(), 1, parseRules(t, "tiers: {default: [{name: a, by: [ip], on_missing: deny, algorithm: token_bucket, limit: 1, window: 1h}]}"))[0]
		defer stop(t, n)
		check(t, n, limit.Request{Key: "a"})
		askAll(t, t.Context(), n, []limit.Request{{Key: "b"}, {Key: "c", IP: mustAddrPort("192.0.2.1:1").Addr()}})
		if top := n.Status(t.Context()).Top; len(top.Refused) != 1 || top.Refused[0].Client != "(requests without ip)" || top.Refused[0].Count != 2 || len(top.Near) > 0 {
			t.Errorf("%+v", top)
		}
	})
}

func TestSpansOfChecksThatLeave(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m, set, spans := newMemory(), parseRules(t, handoverRules), tracetest.NewSpanRecorder()
		cfg := m.config(t, 0, set)
		cfg.Tracer = sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans)).Tracer("")
		n, other := start(t, cfg), start(t, m.config(t, 1, set))
		settle(t, n, other)
		own, far := limit.Request{Key: ownedBy(t, n, "default", "node-0")}, limit.Request{Key: ownedBy(t, n, "default", "node-1")}
		spans.Reset()
		check(t, n, own)
		check(t, n, far)
		check(t, n, own)
		askAll(t, t.Context(), n, []limit.Request{own, far, far})
		askAll(t, t.Context(), n, []limit.Request{own, own})
		m.isolate(1)
		check(t, n, far)
		m.heal(1)
		var got []string
		for _, s := range spans.Ended() {
			got = append(got, fmt.Sprint(s.Name(), " ", s.Status().Code == codes.Error, s.EndTime().Sub(s.StartTime()) > 40*time.Millisecond))
		}
		if want := "[ringlimit.check false false ringlimit.checks false false ringlimit.check true true]"; fmt.Sprint(got) != want {
			t.Errorf("got %v\nwant %v", got, want)
		}
		stop(t, n, other)
	})
}
