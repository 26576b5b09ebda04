package load

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/limit"
)

// A Program imitates a program that takes holds with package client, and so chooses its nodes by itself. It runs in
// the harness, so that its requests are on the harness's clock. To kill one is to do what the kernel does to a process
// that dies: its connections are closed without a last word, and none is made again. Safe for concurrent use.
type Program struct {
	client *client.Client
	life   *Life

	mu    sync.Mutex
	conns []net.Conn
	dead  bool
}

// StartProgram starts a program that knows these gRPC addresses. Close it, also after Kill.
func StartProgram(addresses []string, patience time.Duration) (_ *Program, err error) {
	p := &Program{life: NewLife()}
	p.client, err = client.New(client.Config{Addresses: addresses, Timeout: patience, Dial: p.dial})
	return p, err
}

var errDead = errors.New("the program was killed")

func (p *Program) dial(ctx context.Context, address string) (net.Conn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dead {
		return nil, errDead
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address) // on loopback that takes no time
	if err == nil {
		p.conns = append(p.conns, conn)
	}
	return conn, err
}

// Kill ends the program's requests and connections.
func (p *Program) Kill(h *history.History) {
	p.mu.Lock()
	defer p.mu.Unlock()
	at := h.Now()
	p.dead = true
	for _, conn := range p.conns {
		conn.Close()
	}
	p.life.End(at) // only now, for the requests will settle, and no node may hear that
	h.Mark(history.Event{At: at, Kind: history.Note, Node: history.NoNode, Text: "a client is killed"})
}

// Close waits until the client's goroutines have ended.
func (p *Program) Close() { p.client.Close() }

// reserve asks for a hold. cost is 0 for a slot of a concurrency limit.
func (p *Program) reserve(ctx context.Context, key, route string, cost int64) (grant, error) {
	hold, v, err := p.client.Reserve(ctx, limit.Request{Key: key, Route: route, Cost: cost})
	if v.Source == limit.SourceForwarded { // HTTP does not tell the two apart
		v.Source = limit.SourceOwner
	}
	return grant{Allowed: v.Allowed, Source: v.Source.String(), Settle: hold.Settle}, err
}
