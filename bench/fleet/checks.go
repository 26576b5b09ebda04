package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/internal/testkit/senders"
)

const (
	checksPerSecond = 20 // for each node
	keys            = 10_000
)

// sendChecks sends every node its checks for measuredTime.
func (f *fleet) sendChecks(ctx context.Context) error {
	sending, stop := context.WithTimeout(ctx, measuredTime)
	defer stop()
	errs := make([]error, f.size)
	senders.Run(sending, f.size, traffic.Staggered(time.Second/checksPerSecond), func(node int, isDue func() bool) {
		for isDue() {
			if err := check(ctx, node); err != nil {
				errs[node] = fmt.Errorf("node %d: %w", node, err)
				stop()
			}
		}
	})
	return errors.Join(errs...)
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
