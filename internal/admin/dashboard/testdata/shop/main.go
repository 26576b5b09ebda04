// Shop is a program with a limit in its code. Its arguments are its own address and that of its dashboard.
package main

import (
	"context"
	"log"
	"net/http"
	"os"
	"time"

	"github.com/ringlimit/ringlimit/limiter"
)

func main() {
	rl, err := limiter.Open(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	send := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	go serve(os.Args[2], rl.Admin())
	serve(os.Args[1], rl.Limit("sms", 3, 24*time.Hour, limiter.ByHeader("X-User"))(send))
}

func serve(address string, handler http.Handler) {
	server := &http.Server{Addr: address, Handler: handler, ReadHeaderTimeout: time.Minute}
	log.Fatal(server.ListenAndServe())
}
