// Package load is a part of the test harness that acts as the clients of a run. The clients call random nodes over
// HTTP, as they would through a load balancer, and record the result of each check.
//
// This package is part of the test harness: programs should use the packages ringlimit (to embed a node),
// client (to call a cluster) and ringlimittest (in tests) instead.
package load

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"syscall"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
)

// Endpoint is the HTTP endpoint of one node.
type Endpoint struct {
	Node   int
	Host   string // host:port
	Client *http.Client
	Life   *Life // of the process
}

// ask is one check on the wire.
type ask struct {
	Key   string `json:"key"`
	Route string `json:"route"`
	Peek  bool   `json:"peek,omitempty"`

	Secret bool `json:"secret,omitempty"`

	Cost       int               `json:"cost,omitempty"`
	Attributes map[string]string `json:"attributes,omitempty"`
}

// answer is a verdict on the wire, as far as the run cares.
type answer struct {
	Allowed   bool            `json:"allowed"`
	Remaining int64           `json:"remaining"`
	ResetAt   time.Time       `json:"reset_at"`
	Rule      string          `json:"rule"`
	Source    string          `json:"source"`
	Hold      string          `json:"hold"`
	Error     json.RawMessage `json:"error"` // of one check in a batch

	Reason     string   `json:"reason"`
	RetryAfter int64    `json:"retry_after_ms"`
	Limits     []answer `json:"limits"` // if several rules apply
}

// maxAnswer bounds what is read of an answer: a thousand verdicts and more.
const maxAnswer = 1 << 20

// check asks about one key, checks about many at once.
func (e *Endpoint) check(ctx context.Context, a ask) (answer, error) {
	var got answer
	err := e.post(ctx, "/v1/check", a, &got)
	return got, err
}

func (e *Endpoint) checks(ctx context.Context, asks []ask) ([]answer, error) {
	var got struct {
		Verdicts []answer `json:"verdicts"`
	}
	err := e.post(ctx, "/v1/checks", map[string][]ask{"checks": asks}, &got)
	if err == nil && len(got.Verdicts) != len(asks) {
		err = fmt.Errorf("%w: %d verdicts for %d checks", errNoVerdict, len(got.Verdicts), len(asks))
	}
	return got.Verdicts, err
}

// holdSeconds is longer than a request runs, so that a hold that is left behind shows.
const holdSeconds = 3600

func (e *Endpoint) reserve(ctx context.Context, a ask, cost int64) (got answer, err error) {
	err = e.post(ctx, "/v1/reserve", struct {
		ask
		Cost int64 `json:"cost,omitempty"`
		TTL  int   `json:"ttl_s"`
	}{a, cost, holdSeconds}, &got)
	return got, err
}

func (e *Endpoint) settle(ctx context.Context, hold string, cost int64) error {
	return e.post(ctx, "/v1/settle", map[string]any{"hold": hold, "cost": cost}, new(struct{}))
}

var errNoVerdict = errors.New("not a verdict")

func (e *Endpoint) post(ctx context.Context, path string, body, into any) error {
	text, err := json.Marshal(body)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+e.Host+path, bytes.NewReader(text))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := e.Client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err = io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%w: %s: %.200s", errNoVerdict, resp.Status, text)
	}
	if err := json.Unmarshal(text, into); err != nil {
		return fmt.Errorf("%w: %w", errNoVerdict, err)
	}
	return nil
}

// faultOf sorts the ways in which a call can fail by whether the check may have
// been counted.
func faultOf(err error) history.Fault {
	timeout, ok := errors.AsType[net.Error](err)
	switch {
	case err == nil:
		return history.Answered
	case errors.Is(err, syscall.ECONNREFUSED):
		return history.Refused
	case errors.Is(err, errNoVerdict):
		return history.Wrong
	case ok && timeout.Timeout():
		return history.TimedOut
	}
	return history.Broken
}
