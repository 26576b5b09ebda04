// Command service embeds ringlimit as docs/go.md shows. The scenarios with a platform run it in their pods.
//
// It answers the harness's checks on the ports and paths of "ringlimit serve", so that the same clients and judge
// work for both programs. Each argument is one of its limits, as JSON.
//
// This command is part of the test harness: programs should use the packages ringlimit (to embed a node),
// client (to call a cluster) and ringlimittest (in tests) instead.
package main

import (
	"context"
	"errors"
	"flag"
	"log"
	"net/http"
	"os/signal"
	"syscall"
	"time"

	"github.com/ringlimit/ringlimit/limiter"
)

func main() {
	crashAfter := flag.Duration("crash-after", 0, "exit this long after limiter.Open, without becoming ready or calling Close")
	flag.Parse()
	if err := run(flag.Args(), *crashAfter); err != nil {
		log.Fatal(err)
	}
}

func run(args []string, crashAfter time.Duration) error {
	limits, err := parseLimits(args)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	rl, err := limiter.Open(ctx)
	if err != nil {
		return err
	}
	if crashAfter > 0 {
		<-time.After(crashAfter)
		return errors.New("crashing on purpose")
	}

	server := &http.Server{Addr: ":7700", Handler: routes(rl, limits)}
	failed := make(chan error, 2)
	go func() { failed <- server.ListenAndServe() }()
	go func() { failed <- http.ListenAndServe("127.0.0.1:7704", rl.Admin()) }()
	select {
	case err = <-failed:
	case <-ctx.Done():
		err = server.Shutdown(context.Background())
	}
	return errors.Join(err, rl.Close())
}
