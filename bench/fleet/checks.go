package main

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringlimit/ringlimit/internal/base/wait"
)

const (
	checksPerSecond = 20 // for each node
	keys            = 10_000
)

// sendChecks sends every node its checks for measuredTime.
func (f *fleet) sendChecks(ctx context.Context) error {
	senders, ctx := errgroup.WithContext(ctx)
	for node := range f.size {
		senders.Go(func() error { return sendChecksTo(ctx, node) })
	}
	return senders.Wait()
}

func sendChecksTo(ctx context.Context, node int) error {
	const interval = time.Second / checksPerSecond
	if err := wait.Sleep(ctx, rand.N(interval)); err != nil { // so that the nodes do not get their checks at the same moments
		return err
	}
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for range measuredTime / interval {
		if err := check(ctx, node); err != nil {
			return fmt.Errorf("node %d: %w", node, err)
		}
		<-ticker.C
	}
	return nil
}

func check(ctx context.Context, node int) error {
	body := fmt.Sprintf(`{"key":"client-%d"}`, rand.N(keys))
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+httpAddress(node)+"/v1/check", strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("a check got status %s", response.Status)
	}
	_, err = io.Copy(io.Discard, response.Body)
	return err
}
