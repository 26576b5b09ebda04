package scenario

import (
	"fmt"
	"slices"
	"time"
)

// Concurrency is the algorithm of a class that limits requests under way.
const Concurrency = "concurrency"

// Holds is how the requests behave that take a hold.
type Holds struct {
	Shortest, Longest time.Duration // that one runs
	// Clients is how many programs with package client make the requests. With none they go over
	// HTTP, and each ends with the node that was asked, as if that were its gateway.
	Clients int
	At      []int // the nodes that those programs know; empty: all that there are when one starts
}

// Holds says that the keys of the class are reserved and settled, and not checked.
func (c *Class) Holds() bool { return c.Algorithm == Concurrency || c.Reserve > 0 }

const maxClients = 64

func (c *compiler) holds(h *holds, s *Scenario) Holds {
	needed := slices.ContainsFunc(s.Counts, func(k Class) bool { return k.Holds() })
	switch {
	case h == nil && needed:
		c.wrong("$.holds", "is missing; say how long requests run, such as {shortest: 20ms, longest: 10s}")
	case h != nil && !needed:
		c.wrong("$.holds", "needs a counter with algorithm: concurrency, or with reserve")
	}
	if h == nil {
		return Holds{}
	}
	c.number("$.holds.clients", h.Clients, 0, maxClients)
	made := Holds{
		Shortest: c.span("$.holds.shortest", h.Shortest, 0, maxSpan),
		Longest:  c.span("$.holds.longest", h.Longest, 0, maxSpan),
		Clients:  h.Clients,
		At:       h.At,
	}
	for i, node := range h.At {
		c.number(fmt.Sprintf("$.holds.at[%d]", i), node, 0, s.Nodes-1)
	}
	switch {
	case made.Longest < made.Shortest:
		c.wrong("$.holds.longest", "is less than shortest")
	case h.Clients == 0 && len(h.At) > 0:
		c.wrong("$.holds.at", "needs clients: over HTTP all nodes are asked")
	case h.Clients > 0 && s.Net != Loopback:
		c.wrong("$.holds.clients", "reach nodes on loopback only, not with network: %s", s.Net)
	}
	return made
}

// window is that of a counter; a concurrency limit has none.
func (c *compiler) window(path string, k *counter) time.Duration {
	if k.Algorithm != Concurrency {
		return c.span(path+".window", k.Window, 0, maxRule)
	}
	if k.Window != "" || k.Reserve != 0 || k.Once {
		c.wrong(path, "is a concurrency limit, which has no window, reserve or once")
	}
	return 0
}

func (c *compiler) killClients(at string, n int) int {
	if c.made.Holds.Clients == 0 {
		c.wrong(at, "needs holds with clients")
		return n
	}
	return c.number(at, n, 1, c.made.Holds.Clients)
}
