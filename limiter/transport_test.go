package limiter

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

// countingTransport answers every request with 200.
type countingTransport struct{ sent, closed int }

func (c *countingTransport) RoundTrip(*http.Request) (*http.Response, error) {
	c.sent++
	return httptest.NewRecorder().Result(), nil
}

func (c *countingTransport) CloseIdleConnections() { c.closed++ }

type closeRecorder struct {
	io.Reader
	closed bool
}

func (c *closeRecorder) Close() error {
	c.closed = true
	return nil
}

func post(ctx context.Context, client *http.Client, url string, body io.Reader) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, body)
	if err != nil {
		return err
	}
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

func TestTransportPacesEachHost(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		clock := newChecker(nil)
		base := new(countingTransport)
		client := &http.Client{Transport: New(clock).Policy("payments", 50, time.Second, Algorithm(limit.LeakyBucket)).Transport(base)}
		began := clock.Now()
		for range 101 {
			for _, url := range []string{"http://a.example", "http://b.example"} {
				if err := post(t.Context(), client, url, nil); err != nil {
					t.Fatal(err)
				}
			}
		}
		client.CloseIdleConnections()
		expect(t, "the time for 101 requests to each host", clock.Now().Sub(began), 2*time.Second)
		expect(t, "calls of the base", *base, countingTransport{sent: 202, closed: 1})
	})
}

func TestTransportDoesNotSendARequestWhoseTurnIsTooLate(t *testing.T) {
	for name, newChecker := range map[string]func(*testing.T) front.Checker{
		"a node":            func(*testing.T) front.Checker { return ringlimittest.New(nil) },
		"any other Checker": func(*testing.T) front.Checker { return struct{ front.Checker }{ringlimittest.New(nil)} },
		"servers":           func(t *testing.T) front.Checker { return connectedServers(t, nil) },
	} {
		bubble.Test(t, func(t *testing.T) {
			base := new(countingTransport)
			transport := New(newChecker(t)).Policy("payments", 1, time.Minute, Algorithm(limit.LeakyBucket), Burst(10)).Transport(base)
			client := &http.Client{Transport: transport, Timeout: time.Second}
			if err := post(t.Context(), client, "http://a.example", nil); err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			body := &closeRecorder{Reader: strings.NewReader("payment")}
			err := post(t.Context(), client, "http://a.example", body)
			if !errors.Is(err, context.DeadlineExceeded) || base.sent != 1 || !body.closed || time.Since(began) > 0 {
				t.Errorf("%s: %v after %v; sent: %d; body closed: %v", name, err, time.Since(began), base.sent, body.closed)
			}
		})
	}
}
