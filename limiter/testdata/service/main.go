// Service is a program with limits in its code. The upgrade test also builds it with the previous release.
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
	rl, err := limiter.Open(ctx, limiter.ByHeader("User"))
	if err != nil {
		log.Fatal(err)
	}
	defer rl.Close()

	ok := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	mux := http.NewServeMux()
	mux.Handle("/small", rl.Limit("small", 8, 24*time.Hour)(ok))
	mux.Handle("/large", rl.Limit("large", 21, 24*time.Hour)(ok))
	mux.HandleFunc("/ready", func(w http.ResponseWriter, _ *http.Request) {
		if err := rl.Node().Serving(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	server := &http.Server{Addr: os.Args[1], Handler: mux, ReadHeaderTimeout: time.Minute}
	go func() {
		log.Print(server.ListenAndServe())
		stop()
	}()
	<-ctx.Done()
	log.Print(server.Shutdown(context.Background()))
}
