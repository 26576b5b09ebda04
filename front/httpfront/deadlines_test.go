package httpfront

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// pipeListener accepts connections in memory, so that their deadlines use virtual time.
type pipeListener chan net.Conn

func (l pipeListener) Accept() (net.Conn, error) {
	conn, open := <-l
	if !open {
		return nil, net.ErrClosed
	}
	return conn, nil
}

func (l pipeListener) Close() error {
	close(l)
	return nil
}

func (pipeListener) Addr() net.Addr { return new(net.TCPAddr) }

func (l pipeListener) dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	l <- server
	return client, nil
}

func TestADelayUsesUpNoReadTimeout(t *testing.T) {
	const timeout = time.Second
	form := "a=" + strings.Repeat("b", 2<<20) // more than the server buffers
	for name, test := range map[string]struct {
		body   string
		before func(*http.Request)
		unread int
	}{
		"an unread body": {form, func(*http.Request) {}, len(form)},
		"no body":        {"", func(*http.Request) {}, 0},
		"a parsed form":  {form, func(r *http.Request) { r.ParseForm() }, 0},
		"a buffered body": {form, func(r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			r.Body = io.NopCloser(bytes.NewReader(body))
		}, len(form)},
	} {
		for _, http2 := range []bool{false, true} {
			bubble.Test(t, func(t *testing.T) {
				delayed := fronttest.Says{Verdict: limit.Verdict{Allowed: true, Rule: fronttest.PerMinute(t, 3).Public(), Delay: 2 * timeout}}
				slow := Middleware(Config{Checker: delayed})(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					n, err := io.Copy(io.Discard, r.Body)
					time.Sleep(5 * timeout)
					fmt.Fprint(w, n, err, r.Context().Err())
				}))
				protocols := new(http.Protocols)
				protocols.SetHTTP1(!http2)
				protocols.SetUnencryptedHTTP2(http2)
				server := &http.Server{ReadTimeout: timeout, Protocols: protocols}
				server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					test.before(r)
					slow.ServeHTTP(w, r)
				})
				listener := make(pipeListener)
				go server.Serve(listener)
				defer server.Close()
				client := http.Client{Transport: &http.Transport{Protocols: protocols, DialContext: listener.dial}}
				r, _ := http.NewRequestWithContext(t.Context(), "POST", "http://example.com", strings.NewReader(test.body))
				r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
				r.Header.Set("X-Api-Key", "k")
				response, err := client.Do(r)
				if err != nil {
					t.Fatalf("%s, HTTP/2 %v: %v", name, http2, err)
				}
				defer response.Body.Close()
				got, _ := io.ReadAll(response.Body)
				if want := fmt.Sprint(test.unread, nil, nil); string(got) != want {
					t.Errorf("%s, HTTP/2 %v: got %q, want %q", name, http2, got, want)
				}
			})
		}
	}
}
