package dev

import (
	"context"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/server"
	"github.com/ringlimit/ringlimit/internal/server/settings"
)

// The clients of a gateway on this machine are told apart without any configuration.
func TestDevBelievesGateways(t *testing.T) {
	quiet := slog.New(slog.DiscardHandler)
	o := Options{Nodes: 1, Deadline: 30 * time.Second}
	cluster, err := newCluster(o, func(int) *settings.Settings { return onFreePorts() }, quiet, quiet)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	up, ended := make(chan string, 1), make(chan error, 1)
	go func() {
		ended <- cluster.Run(ctx, func(all []server.Addresses) error {
			up <- all[0].HTTP
			return nil
		})
	}()
	defer func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	at := <-up
	remaining := func(client string) string {
		r, err := http.NewRequest("GET", "http://"+at+"/v1/authorize", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("X-Forwarded-For", client)
		r.Close = true
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		return resp.Header.Get("RateLimit-Remaining")
	}
	first := remaining("203.0.113.9")
	if other := remaining("203.0.113.10"); first == "" || other != first {
		t.Errorf("%q left for one, %q for another", first, other)
	}
	if again := remaining("203.0.113.9"); again == first {
		t.Errorf("%q left, and %q afterwards", first, again)
	}
}

// A rule that limits nobody must not go unnoticed while its author tries it.
func TestDevWarnsOfPatterns(t *testing.T) {
	const file = `tiers: {default: [{name: a, route_pattern: "^/api/(v1|v2)$", algorithm: token_bucket, limit: 1, window: 1s}]}`
	o := Options{Rules: filepath.Join(t.TempDir(), "rules.yaml")}
	err := os.WriteFile(o.Rules, []byte(file), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	var log strings.Builder
	_, _, err = o.readRules(slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(log.String(), "route_pattern") || !strings.Contains(log.String(), "the rule is ignored") {
		t.Errorf("the log has no warning about the pattern:\n%s", &log)
	}
}

// onFreePorts returns the settings of a server named "alone" on free loopback ports, which stops without a delay.
func onFreePorts() *settings.Settings {
	s := settings.Default()
	s.Name = "alone"
	s.ShutdownDelay = 0
	for _, address := range []*string{&s.HTTP, &s.GRPC, &s.Peer, &s.Gossip, &s.Admin} {
		*address = "127.0.0.1:0"
	}
	return s
}
