// Package flood plays a client that keeps thousands of requests in flight, for the tests of the gateway examples.
package flood

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/senders"
)

const (
	inFlight             = 3000
	streamsPerConnection = 100
	// grace is how long the last requests may take. It exceeds the examples' timeouts for a node.
	grace = 6 * time.Second
)

// Flood describes the requests to send.
type Flood struct {
	URL      string
	Header   http.Header
	From     net.IP // the client's address; nil means any
	Streams  bool   // use HTTP/2 streams instead of a connection for each request
	Duration time.Duration
}

// Result counts requests by their outcome.
type Result struct {
	Sent        atomic.Int64
	Denied      atomic.Int64 // status 429
	Unavailable atomic.Int64 // status 5xx
	Broken      atomic.Int64 // no response
	Other       atomic.Int64 // any other status, including 200
}

func (r *Result) String() string {
	return fmt.Sprintf("%d sent, %d got 429, %d got 5xx, %d got no response, %d got another status",
		r.Sent.Load(), r.Denied.Load(), r.Unavailable.Load(), r.Broken.Load(), r.Other.Load())
}

// Run keeps 3,000 requests in flight for f.Duration, and then waits for the last responses.
func (f Flood) Run(ctx context.Context) *Result {
	sending, stop := context.WithTimeout(ctx, f.Duration)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, f.Duration+grace)
	defer cancel()

	perConnection := 1
	if f.Streams {
		perConnection = streamsPerConnection
	}
	transports := make([]*http.Transport, inFlight/perConnection)
	for i := range transports {
		transports[i] = f.transport()
		defer transports[i].CloseIdleConnections()
	}
	result := new(Result)
	senders.Run(sending, inFlight, senders.BackToBack, func(sender int, isDue func() bool) {
		transport := transports[sender/perConnection]
		result.count(f.send(ctx, transport)) // even if a busy machine starts this sender late
		for isDue() {
			result.count(f.send(ctx, transport))
		}
	})
	return result
}

func (f Flood) transport() *http.Transport {
	protocols := new(http.Protocols)
	protocols.SetHTTP1(!f.Streams)
	protocols.SetUnencryptedHTTP2(f.Streams)
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: f.From}}
	return &http.Transport{Protocols: protocols, DialContext: dialer.DialContext, MaxConnsPerHost: 1}
}

func (f Flood) send(ctx context.Context, transport *http.Transport) (status int, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, f.URL, nil)
	if err != nil {
		return 0, err
	}
	if f.Header != nil {
		request.Header = f.Header
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	return response.StatusCode, err
}

func (r *Result) count(status int, err error) {
	r.Sent.Add(1)
	switch {
	case err != nil:
		r.Broken.Add(1)
	case status == http.StatusTooManyRequests:
		r.Denied.Add(1)
	case status >= http.StatusInternalServerError:
		r.Unavailable.Add(1)
	default:
		r.Other.Add(1)
	}
}
