package node

import (
	"context"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ring"
)

// served is three nodes with gRPC servers, and a client of all on a host of its own.
type served struct {
	t       *testing.T
	m       *memory
	nodes   []*Node
	servers []*grpcfront.Server
	client  *client.Client
	gone    int // the node that has died or left; -1: none
}

const clientHost = 9

func withClient(t *testing.T, test func(*testing.T, *served)) {
	bubble.Test(t, func(t *testing.T) {
		s := &served{t: t, m: newMemory(), gone: -1}
		s.nodes = holding(t, s.m, 3)
		var serving sync.WaitGroup
		cfg := client.Config{Dial: func(ctx context.Context, to string) (net.Conn, error) { return s.m.dial(ctx, host(clientHost), to) }}
		for i, n := range s.nodes {
			l, err := s.m.listen("tcp", host(i)+":7701")
			if err != nil {
				t.Fatal(err)
			}
			server := grpcfront.New(grpcfront.Config{Checker: n, Number: ring.Number(n.id())})
			serving.Go(func() { _ = server.Serve(l) })
			s.servers, cfg.Addresses = append(s.servers, server), append(cfg.Addresses, "passthrough:///"+host(i)+":7701")
		}
		var err error
		if s.client, err = client.New(cfg); err != nil {
			t.Fatal(err)
		}
		defer serving.Wait()
		defer s.end()
		time.Sleep(100 * time.Millisecond) // until all streams stand
		test(t, s)
	})
}

func (s *served) end() {
	s.client.Close()
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Second)
	defer cancel()
	var alive []*Node
	for i, n := range s.nodes {
		if s.servers[i].Stop(ctx); i == s.gone {
			n.close(s.t.Context())
		} else {
			alive = append(alive, n)
		}
	}
	stop(s.t, alive...)
}

func llm(key int) limit.Request { return limit.Request{Key: fmt.Sprint(key), Tier: "llm"} }

func (s *served) reserve(req limit.Request) *limit.Hold {
	s.t.Helper()
	h, v, err := s.client.Reserve(s.t.Context(), req)
	if err != nil || h == nil {
		s.t.Fatalf("%s: %+v, %v", req.Key, v, err)
	}
	return h
}

const clientKeys = 24

// fill takes all slots of some keys. Each has held something before, so the client knows its owner.
func (s *served) fill() (holds []*limit.Hold) {
	for key := range clientKeys {
		s.reserve(llm(key)).Settle(0)
		for range 4 {
			holds = append(holds, s.reserve(llm(key)))
		}
	}
	return holds
}

func (s *served) wantAll(want string) {
	s.t.Helper()
	for key := range clientKeys {
		wantLeft(s.t, s.nodes[0], llm(key), want)
	}
}

// wantFull watches for that long that no owner has a free slot.
func (s *served) wantFull(d time.Duration) {
	s.t.Helper()
	for began := time.Now(); time.Since(began) < d; time.Sleep(50 * time.Millisecond) {
		for key := range clientKeys {
			req := llm(key)
			req.Peek = true
			v := check(s.t, s.nodes[0], req)
			if slots := v.Limits()[0]; verdicts.ByOwner(slots.Source) && slots.InUse < 4 {
				s.t.Fatalf("after %v key %d has %d slots in use", time.Since(began), key, slots.InUse)
			}
		}
	}
}

func TestClientReservesAndSettles(t *testing.T) {
	t.Parallel()
	withClient(t, func(t *testing.T, s *served) {
		req := llm(0)
		req.Cost = 7000
		h, v, err := s.client.Reserve(t.Context(), req)
		if err != nil || v.Held != 7000 || v.InUse != 7000 || v.Rule.Estimate != 2000 || v.Limits()[0].Rule.Algorithm != limit.Concurrency {
			t.Fatalf("%+v, %v", v, err)
		}
		if h, v, err := s.client.Reserve(t.Context(), req); h != nil || err != nil || v.Reason != limit.InUse || v.RetryAfter != 0 {
			t.Errorf("%v, %+v, %v", h, v, err)
		}
		time.Sleep(time.Minute) // far longer than a node waits for a sign of life
		wantLeft(t, s.nodes[0], llm(0), "parallel 3+1; tokens 3000+7000; calls 99+0; ")
		h.Settle(812)
		h.Settle(5)
		for i := range 300 { // each request follows the end of the one before at once
			req := limit.Request{Key: fmt.Sprint("busy", i/30), AsRuled: i%2 == 0}
			for _, h := range []*limit.Hold{s.reserve(req), s.reserve(req), s.reserve(req)} {
				h.Settle(0)
			}
		}
		s.reserve(llm(0))
		s.reserve(llm(0)).Settle(100)
		s.client.Close()
		time.Sleep(10 * time.Millisecond)
		wantLeft(t, s.nodes[0], llm(0), "parallel 4+0; tokens 7088+0; calls 97+0; ")
	})
}

func TestClientsHoldsOutliveTheirNode(t *testing.T) {
	t.Parallel()
	longtest.Skip(t)
	for name, end := range map[string]func(*served){
		"it dies":       func(s *served) { s.m.kill(2) },
		"it is cut off": func(s *served) { s.m.isolate(2) },
		"it leaves": func(s *served) {
			_ = s.nodes[2].Drain(s.t.Context())
			s.servers[2].Stop(s.t.Context())
			_ = s.nodes[2].Leave(s.t.Context())
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withClient(t, func(t *testing.T, s *served) {
				holds := s.fill()
				time.Sleep(1500 * time.Millisecond)
				var ending sync.WaitGroup
				s.gone = 2
				ending.Go(func() { end(s) })
				s.wantFull(7 * time.Second)
				ending.Wait()
				for _, h := range holds {
					h.Settle(500)
				}
				time.Sleep(time.Second)
				for key := range clientKeys { // calls have no synchronous replica
					if got := standing(t, s.nodes[0], llm(key)); got[:29] != "parallel 4+0; tokens 8000+0; " {
						t.Errorf("%d: %s", key, got)
					}
				}
			})
		})
	}
}

// The nodes live on, and must neither keep nor charge what has moved.
func TestClientsHoldsOutliveTheirStreams(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	withClient(t, func(t *testing.T, s *served) {
		holds := s.fill()
		s.m.sever(func(end string) bool { return end == host(clientHost) })
		for i := 0; i < len(holds); i += 4 { // these are settled while there is no stream
			holds[i].Settle(100)
		}
		time.Sleep(time.Second)
		s.wantAll("parallel 1+3; tokens 3900+6000; calls 95+0; ")
		time.Sleep(7 * time.Second)
		s.wantAll("parallel 1+3; tokens 3900+6000; calls 95+0; ")
	})
}

func TestHoldsEndWithTheirClient(t *testing.T) {
	t.Parallel()
	withClient(t, func(t *testing.T, s *served) {
		s.fill()
		time.Sleep(2100 * time.Millisecond) // its last sign of life was just now
		s.m.kill(clientHost)
		s.m.isolate(clientHost) // it cannot connect again
		time.Sleep(4500 * time.Millisecond)
		s.wantAll("parallel 0+4; tokens 2000+8000; calls 95+0; ")
		time.Sleep(1500 * time.Millisecond)
		s.wantAll("parallel 4+0; tokens 2000+0; calls 95+0; ")
	})
}
