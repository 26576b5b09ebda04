package fastpath

import (
	"context"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// tellPath reads the body, and responds with the name of the path. If the query is a duration, it first waits that long.
func tellPath(w http.ResponseWriter, r *http.Request) {
	if _, err := io.Copy(io.Discard, r.Body); err != nil {
		w.WriteHeader(http.StatusBadRequest)
	}
	delay, _ := time.ParseDuration(r.URL.RawQuery)
	time.Sleep(delay)
	io.WriteString(w, pathOf(w))
}

func TestReadTimeouts(t *testing.T) {
	const halfHead, halfBody = "GET / HTTP/1.1\r\n", "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{"
	for name, test := range map[string]struct {
		used           bool // the connection has had a request
		sent, response string
		after, slack   time.Duration
	}{
		"no request":         {after: headerTimeout},
		"half a head":        {sent: halfHead, after: headerTimeout},
		"half a second head": {used: true, sent: halfHead, after: headerTimeout},
		"half a body":        {used: true, sent: halfBody, response: "HTTP/1.1 400 ", after: readTimeout},
		"idle":               {used: true, after: idleTimeout, slack: slackOf(idleTimeout)},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				c := connect(t, New(standardServer(tellPath)))
				if test.used {
					c.ask(get)
					time.Sleep(time.Minute)
					c.ask(get)
				}
				if test.sent != "" {
					c.send(test.sent)
				}
				rest, took := c.awaitEnd()
				if test.response != "" {
					took -= lingerTime // a pipe cannot be closed for writing only
				}
				if !strings.HasPrefix(rest, test.response) || test.response == "" && rest != "" {
					t.Errorf("got %q, want %q", rest, test.response)
				}
				if took < test.after || took > test.after+test.slack {
					t.Errorf("closed after %v, want %v", took, test.after)
				}
			})
		})
	}
}

func TestTrickleDoesNotExtendHeaderTimeout(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := connect(t, New(standardServer(tellPath)))
		for _, line := range []string{"GET / HTTP/1.1\r\n", "Host: x\r\n"} {
			c.send(line)
			time.Sleep(2 * time.Second)
		}
		if _, took := c.awaitEnd(); took != headerTimeout-4*time.Second {
			t.Errorf("closed after another %v", took)
		}
	})
}

func TestWriteTimeout(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := connect(t, New(standardServer(tellPath)))
		c.ask(get)
		if got := c.ask("GET /?10m HTTP/1.1\r\nHost: x\r\n\r\n"); got != "fast" {
			t.Errorf("after a long wait: %q", got)
		}
		c.send(get)
		time.Sleep(writeTimeout - time.Millisecond)
		c.receive()
		c.send(get)
		time.Sleep(writeTimeout + slackOf(writeTimeout) + time.Millisecond)
		if rest, took := c.awaitEnd(); rest != "" || took != 0 {
			t.Errorf("a client that did not read got %q after another %v", rest, took)
		}
	})
}

// deadlineCounter counts the changes of a connection's deadlines.
type deadlineCounter struct {
	net.Conn
	changes atomic.Int64
}

func (c *deadlineCounter) SetReadDeadline(t time.Time) error {
	c.changes.Add(1)
	return c.Conn.SetReadDeadline(t)
}

func (c *deadlineCounter) SetWriteDeadline(t time.Time) error {
	c.changes.Add(1)
	return c.Conn.SetWriteDeadline(t)
}

func TestRequestsRarelyChangeDeadlines(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		counter := &deadlineCounter{Conn: far}
		New(standardServer(tellPath)).start(counter, neverHangsUp)
		c := newClient(t, near)
		for range 100 {
			c.ask(ordinary["Go"])
			time.Sleep(10 * time.Millisecond)
		}
		if got := counter.changes.Load(); got != 3 {
			t.Errorf("%d changes, want one each for the header, write and idle timeouts", got)
		}
	})
}

func TestHandOverKeepsConnectionCounted(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var counts []int
		open := 0
		std := standardServer(tellPath)
		std.ConnState = func(_ net.Conn, state http.ConnState) {
			mu.Lock()
			defer mu.Unlock()
			if change := map[http.ConnState]int{http.StateNew: 1, http.StateClosed: -1}[state]; change != 0 {
				open += change
				counts = append(counts, open)
			}
		}
		c := connect(t, New(std))
		paths := []string{c.ask(get), c.ask(postChunked)}
		time.Sleep(time.Minute) // no deadline of the fast path is left
		paths = append(paths, c.ask(get))
		c.Close()
		synctest.Wait()
		if !slices.Equal(paths, []string{"fast", "standard", "standard"}) || !slices.Equal(counts, []int{1, 2, 1, 0}) {
			t.Errorf("paths %q, open connections %v", paths, counts)
		}
	})
}

func TestPanicClosesOnlyItsConnection(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var logged strings.Builder
		std := standardServer(func(w http.ResponseWriter, r *http.Request) {
			io.WriteString(w, "ok")
			if r.Method == http.MethodPost {
				panic("broken")
			}
		})
		std.ErrorLog = log.New(&logged, "", 0)
		s := New(std)
		c := connect(t, s)
		c.send(ordinary["Go"])
		if rest, took := c.awaitEnd(); rest != "" || took != 0 || !strings.Contains(logged.String(), "broken") {
			t.Errorf("got %q after %v; logged %q", rest, took, &logged)
		}
		if got := connect(t, s).ask(get); got != "ok" {
			t.Errorf("the next connection got %q", got)
		}
	})
}

func TestShutdownWaitsForRequests(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := New(standardServer(tellPath))
		idle, busy, handedOver := connect(t, s), connect(t, s), connect(t, s)
		idle.ask(get)
		handedOver.ask(postChunked)
		busy.send("GET /?3s HTTP/1.1\r\nHost: x\r\n\r\n")
		synctest.Wait()
		stopped := make(chan error, 1)
		go func() { stopped <- s.Shutdown(t.Context()) }()
		synctest.Wait()
		for i, c := range []*client{idle, handedOver, connect(t, s)} {
			if _, took := c.awaitEnd(); took != 0 {
				t.Errorf("connection %d was closed after %v", i, took)
			}
		}
		time.Sleep(2 * time.Second)
		if len(stopped) > 0 {
			t.Error("Shutdown returned during a request")
		}
		if resp, body := busy.receive(); !resp.Close || body != "fast" {
			t.Errorf("Close = %v, body %q", resp.Close, body)
		}
		if err := <-stopped; err != nil {
			t.Error(err)
		}
	})
}

func TestCloseEndsRequests(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := New(standardServer(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
		c := connect(t, s)
		c.send(get)
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := s.Shutdown(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Shutdown: %v", err)
		}
		s.Close()
		if err := s.Shutdown(t.Context()); err != nil {
			t.Errorf("Shutdown after Close: %v", err)
		}
	})
}

func TestContextEndsWhenClientHangsUp(t *testing.T) {
	const hangUpAfter = time.Minute + time.Millisecond
	for name, test := range map[string]struct {
		wait  func(ctx context.Context)
		delay time.Duration
	}{
		"Err":  {func(context.Context) { time.Sleep(hangUpAfter) }, 0},
		"Done": {func(ctx context.Context) { <-ctx.Done() }, watchInterval},
		"derived context": {func(ctx context.Context) {
			ctx, cancel := context.WithTimeout(ctx, time.Hour)
			defer cancel()
			<-ctx.Done()
		}, watchInterval},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				began := time.Now()
				s := New(standardServer(func(_ http.ResponseWriter, r *http.Request) {
					test.wait(r.Context())
					late := time.Since(began) - hangUpAfter
					if err := r.Context().Err(); !errors.Is(err, context.Canceled) || late < 0 || late > test.delay {
						t.Errorf("%v, %v after the client hung up", err, late)
					}
				}))
				near, far := net.Pipe()
				s.start(far, func() bool { return time.Since(began) >= hangUpAfter })
				newClient(t, near).ask(get)
			})
		})
	}
}

func TestOnlyRequestsThatCallDoneAreWatched(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := New(standardServer(func(_ http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet {
				r.Context().Done()
			}
			time.Sleep(3*watchInterval + probeInterval)
		}))
		var probes atomic.Int64
		near, far := net.Pipe()
		s.start(far, func() bool {
			probes.Add(1)
			return false
		})
		c := newClient(t, near)
		var counts []int64
		for _, request := range []string{get, ordinary["Go"], get} {
			c.ask(request)
			counts = append(counts, probes.Swap(0))
		}
		if want := []int64{3, 0, 3}; !slices.Equal(counts, want) {
			t.Errorf("probes of each request: %v, want %v", counts, want)
		}
	})
}

func TestShortRequestsAreNotProbed(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := New(standardServer(func(_ http.ResponseWriter, r *http.Request) {
			time.Sleep(probeInterval / 2)
			if r.Context().Done() == nil || r.Context().Err() != nil {
				t.Error("the context cannot end, or has ended")
			}
		}))
		near, far := net.Pipe()
		s.start(far, func() bool { t.Error("the connection was probed"); return false })
		c := newClient(t, near)
		for range 10 {
			c.ask(get)
			time.Sleep(watchInterval / 3)
		}
	})
}

func TestResponseHeadersAreSorted(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := connect(t, New(standardServer(func(w http.ResponseWriter, _ *http.Request) {
			for _, name := range strings.Fields("F B D A C E") {
				w.Header().Set(name, "1")
			}
		})))
		c.send("GET / HTTP/1.0\r\n\r\n")
		response, _ := c.awaitEnd()
		if want := "A: 1\r\nB: 1\r\nC: 1\r\nD: 1\r\nE: 1\r\nF: 1\r\n"; !strings.Contains(response, want) {
			t.Errorf("got %q, want it to contain %q", response, want)
		}
	})
}
