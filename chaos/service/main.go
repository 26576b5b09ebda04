// Command service is a part of the test harness that embeds ringlimit as docs/go.md shows. The scenarios with a
// platform run it in their pods. The scenarios with instances run it with RINGLIMIT_SERVERS.
//
// It answers the harness's checks on the ports and paths of "ringlimit serve", so that the same clients and judge
// work for both programs. Each argument is one of its limits, as JSON.
//
// This command is part of the test harness: programs should use the packages ringlimit (to embed a node),
// client (to call a cluster) and ringlimittest (in tests) instead.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"log"
	"net"
	"net/http"
	"os/signal"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringlimit/ringlimit/limiter"
)

func main() {
	crashAfter := flag.Duration("crash-after", 0, "exit this long after limiter.Open, without becoming ready or calling Close")
	host := flag.String("host", "", "the IP address to listen on, if several instances share a network")
	flag.Parse()
	if err := run(flag.Args(), *host, *crashAfter); err != nil {
		log.Fatal(err)
	}
}

func run(args []string, host string, crashAfter time.Duration) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	rl, err := limiter.Open(ctx)
	if err != nil {
		return err
	}
	policies, err := declarePolicies(rl, args)
	if err != nil {
		return errors.Join(err, rl.Close())
	}
	if crashAfter > 0 {
		<-time.After(crashAfter)
		return errors.New("crashing on purpose")
	}

	server := &http.Server{Addr: net.JoinHostPort(host, "7700"), Handler: routes(policies, rl.Readiness())}
	failed := make(chan error, 2)
	go func() { failed <- server.ListenAndServe() }()
	admin := rl.Admin(prometheus.DefaultGatherer) // the harness watches the memory, goroutines and files of the process
	go func() { failed <- http.ListenAndServe(net.JoinHostPort(cmp.Or(host, "127.0.0.1"), "7704"), admin) }()
	select {
	case err = <-failed:
	case <-ctx.Done():
		err = server.Shutdown(context.Background())
	}
	return errors.Join(err, rl.Close())
}
