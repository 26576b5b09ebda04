// Service is the Go service of the nightly step monitoring. Its argument is its listen address.
package main

import (
	"context"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/ringlimit/ringlimit/limiter"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	rl, err := limiter.Open(ctx, limiter.TrustedProxies("127.0.0.0/8"))
	if err != nil {
		log.Fatal(err)
	}
	defer rl.Close()

	hello := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	mux := http.NewServeMux()
	mux.Handle("/", rl.Limit("ip", 100, time.Minute)(hello))
	mux.Handle("/login", rl.Limit("login", 1, time.Hour)(hello))
	mux.Handle("/trial", rl.Limit("trial", 1, time.Hour, limiter.Shadow())(hello))
	mux.Handle("/readyz", rl.Readiness())
	mux.Handle("/metrics", rl.Admin())

	server := &http.Server{Addr: os.Args[1], Handler: mux, ReadHeaderTimeout: time.Minute}
	go func() {
		log.Print(server.ListenAndServe())
		stop()
	}()
	<-ctx.Done()
	log.Print(server.Shutdown(context.Background()))
}
