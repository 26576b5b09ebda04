package limiter_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/limiter"
)

// A gateway takes its peers and limits from its own configuration, and reloads the limits.
func ExampleLimiter_NewPolicy() {
	type route struct {
		Name, Path string
		Requests   int64
		Per        time.Duration
	}
	var cfg struct {
		Peers  []string // without peers, the gateway counts alone
		Secret string
	}
	ctx := context.Background()
	proxy := http.HandlerFunc(hello)

	rl, err := limiter.Open(ctx, limiter.Setting("join", cfg.Peers...), limiter.Setting("secret", cfg.Secret))
	if err != nil {
		log.Fatal(err)
	}
	defer rl.Close()

	var current atomic.Pointer[http.ServeMux]
	reload := func(routes []route) error {
		mux := http.NewServeMux()
		for _, r := range routes {
			policy, err := rl.NewPolicy(r.Name, r.Requests, r.Per)
			if err != nil {
				return err // the old routes stay active
			}
			mux.Handle(r.Path, policy.Handler(proxy))
		}
		current.Store(mux)
		return nil
	}
	gateway := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { current.Load().ServeHTTP(w, r) })

	for _, requests := range []int64{1, -1, 2} {
		if err := reload([]route{{"orders", "/orders", requests, time.Hour}}); err != nil {
			log.Print(err)
			fmt.Println("the reload has failed")
		}
		fmt.Println(statusOf(gateway, "/orders"), statusOf(gateway, "/orders"))
	}
	// Output:
	// 200 429
	// the reload has failed
	// 429 429
	// 200 429
}
