// Command llm is a gateway for the OpenAI and Anthropic APIs that limits each customer's tokens and concurrent calls.
// A call holds an estimate while it runs, and is then charged the usage in its response. See README.md.
package main

import (
	"cmp"
	"context"
	"flag"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/examples/llm/fakemodel"
	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

const estimate = 2000 // tokens that a call holds until its cost is known

var limits = rules.MustNew(rules.Tier("default",
	rules.Rule{Name: "tokens", Algorithm: limit.SlidingWindowCounter, Limit: 100_000, Window: time.Minute, Estimate: estimate},
	rules.Rule{Name: "monthly", Algorithm: limit.FixedWindow, Limit: 1_000_000, Calendar: limit.CalendarMonth, Estimate: estimate},
	rules.AtOnce("calls", 4),
))

const callsPerAddress = 6000 // per minute, with or without a valid API key

// customers maps API keys to customers. Replace it with your own authentication.
var customers = map[string]string{"alice": "alice", "bob": "bob"}

func authenticate(r *http.Request, q *limit.Request) error {
	bearer := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
	q.Key = customers[cmp.Or(r.Header.Get("X-Api-Key"), bearer)]
	if q.Key == "" {
		return front.NewProblem(http.StatusUnauthorized, "Authorization", "the API key must be alice or bob")
	}
	q.Claimed = false // the customer is authenticated, so it cannot invent keys
	return nil
}

func gateway(limiter front.Checker, identity *httpfront.Identity, model proxy) http.Handler {
	// This limit runs first, so that bad API keys cannot flood your authentication.
	perAddress := limit.CallerLimit{Name: "per-address", Algorithm: limit.TokenBucket, Limit: callsPerAddress, Window: time.Minute}
	limitAddresses := httpfront.Middleware(httpfront.Config{
		Checker:  limiter,
		Identity: identity,
		Edge:     true,       // no header sets the route or the tier
		Headers:  []string{}, // customers see only their own quotas
		Request: func(_ *http.Request, q *limit.Request) error {
			q.Limit = &perAddress // replaces the rules, so that they count a call only once
			return nil
		},
	})
	limitCustomers := httpfront.Middleware(httpfront.Config{
		Checker:  limiter,
		Identity: identity,
		Request:  authenticate,
		RefundIf: func(status int) bool { return status >= http.StatusBadRequest },
		// Without this, an SDK may sleep until the month ends.
		MaxRetryWait: 2 * time.Minute,
	})
	mux := http.NewServeMux() // serves only the APIs whose usage the gateway can read
	for _, path := range []string{"/v1/chat/completions", "/v1/embeddings", "/v1/responses", "/v1/messages"} {
		mux.Handle("POST "+path, limitAddresses(limitCustomers(model)))
	}
	mux.HandleFunc("GET /healthz", func(http.ResponseWriter, *http.Request) {}) // probes stay outside the limits
	return mux
}

func main() {
	listen := flag.String("listen", "127.0.0.1:8080", "where customers connect")
	to := flag.String("model", "", "URL of the model server (default: a fake model in this process)")
	keyFile := flag.String("key-file", os.DevNull, "file with the API key for the model server")
	secretFile := flag.String("secret-file", os.DevNull, "file with the cluster secret, which gateways on different machines need")
	peer := flag.String("peer", "127.0.0.1:0", "where other gateways send their checks")
	gossip := flag.String("gossip", "127.0.0.1:0", "where other gateways find this one")
	join := flag.String("join", "", "the gossip addresses of all gateways, with commas")
	proxies := flag.String("trusted-proxies", "", "addresses of your load balancers, with commas, or none (default: private networks)")
	flag.Parse()
	isComma := func(r rune) bool { return r == ',' }
	identity, err := httpfront.NewIdentity(httpfront.IdentityConfig{
		TrustedProxies: strings.FieldsFunc(*proxies, isComma),
		SettingNames:   map[string]string{"trusted_proxies": "-trusted-proxies"},
	})
	if err != nil {
		log.Fatal(err)
	}
	if *to == "" {
		*to = httptest.NewServer(fakemodel.Handler()).URL
	}
	model, err := url.Parse(*to)
	if err != nil || model.Host == "" {
		log.Fatalf("-model: is %q; want a URL such as http://127.0.0.1:8000", *to)
	}
	key, err := os.ReadFile(*keyFile)
	if err != nil {
		log.Fatalf("-key-file: %v", err)
	}
	secret, err := os.ReadFile(*secretFile)
	if err != nil {
		log.Fatalf("-secret-file: %v", err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	all := strings.Split(*join, ",")
	node, err := ringlimit.Start(ctx, ringlimit.Config{Name: *listen, Rules: limits, Peer: *peer, Gossip: *gossip, Join: all, Expect: len(all), Secret: secret})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Leave(context.Background()) // hands its counters to the others
	server := &http.Server{
		Addr:              *listen,
		Handler:           gateway(node, identity, proxy{model: model, apiKey: strings.TrimSpace(string(key))}),
		ReadHeaderTimeout: 5 * time.Second,
		WriteTimeout:      longestCall - time.Minute, // leaves time to read the usage if a customer stops reading
	}
	context.AfterFunc(ctx, func() { server.Close() })
	log.Printf("serving http://%s", *listen)
	log.Print(server.ListenAndServe())
}
