// This program is the one in ../without, with a rate limit.
package main

import (
	"context"
	"log"
	"net/http"
	"time"

	"github.com/ringlimit/ringlimit/limiter"
)

func main() {
	rl, err := limiter.Open(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	defer rl.Close()
	limited := rl.Limit("ip", 100, time.Minute)
	log.Print(http.ListenAndServe("127.0.0.1:8080", limited(http.NotFoundHandler())))
}
