// Command llm is a gateway in front of a language model. Each customer has 100,000 tokens a minute and 4 calls at once.
// A call holds an estimate while it runs, and is charged what the last event of its stream says. See README.md.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

const estimate = 2000 // tokens that a call holds until its cost is known

var limits = rules.MustNew(rules.Tier("default",
	rules.Rule{Name: "tokens", Algorithm: limit.SlidingWindowCounter, Limit: 100_000, Window: time.Minute, Estimate: estimate},
	rules.AtOnce("calls", 4),
))

// customers stands for your authentication.
var customers = map[string]string{"Bearer alice": "alice", "Bearer bob": "bob"}

func gateway(limiter front.Checker, model *url.URL) http.Handler {
	return httpfront.Middleware(httpfront.Config{
		Checker: limiter,
		Request: func(r *http.Request, q *limit.Request) error {
			if q.Key = customers[r.Header.Get("Authorization")]; q.Key == "" {
				return front.NewProblem(http.StatusUnauthorized, "Authorization", "Authorization: must be Bearer alice or Bearer bob")
			}
			q.Claimed = false // the customer is authenticated, so its address needs no limit
			return nil
		},
		RefundIf: func(status int) bool { return status >= 400 }, // the model has not answered
	})(streaming(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(model)
			r.Out.Header.Del("Accept-Encoding") // so that the usage can be read
		},
		ModifyResponse: meterUsage,
	}))
}

// streaming has the model stream its answer and say the usage, whatever the customer has asked for: else that could
// choose what is counted.
func streaming(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var call map[string]json.RawMessage
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<20))
		if err != nil || json.Unmarshal(body, &call) != nil || call == nil {
			http.Error(w, "the body must be a JSON object of up to 1 MiB", http.StatusBadRequest)
			return
		}
		call["stream"], call["stream_options"] = []byte("true"), []byte(`{"include_usage":true}`)
		body, _ = json.Marshal(call) // of JSON
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
		next.ServeHTTP(w, r)
	})
}

func main() {
	listen := flag.String("listen", "127.0.0.1:8080", "where customers connect")
	to := flag.String("model", "", "URL of the model server (default: a stand-in in this process)")
	peer := flag.String("peer", "127.0.0.1:0", "where other gateways send their checks")
	gossip := flag.String("gossip", "127.0.0.1:0", "where other gateways find this one")
	join := flag.String("join", "", "the gossip addresses of all gateways, with commas")
	flag.Parse()
	if *to == "" {
		*to = httptest.NewServer(http.HandlerFunc(standIn)).URL
	}
	model, err := url.Parse(*to)
	if err != nil || model.Host == "" {
		log.Fatalf("-model: is %q; want a URL such as http://127.0.0.1:8000", *to)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	all := strings.Split(*join, ",")
	node, err := ringlimit.Start(ctx, ringlimit.Config{Name: *listen, Rules: limits, Peer: *peer, Gossip: *gossip, Join: all, Expect: len(all)})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Leave(context.Background()) // hands its counters to the others
	server := &http.Server{Addr: *listen, Handler: gateway(node, model), ReadHeaderTimeout: 5 * time.Second}
	context.AfterFunc(ctx, func() { server.Close() })
	log.Printf("serving http://%s/v1/chat/completions", *listen)
	log.Print(server.ListenAndServe())
}
