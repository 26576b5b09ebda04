package gossip

import (
	"errors"
	"net"
	"os"
	"slices"
	"sync"
	"time"
)

// DialTimeout implements memberlist.Transport.
//
// Before memberlist suspects a member that has missed a probe, it pings the member over TCP and
// waits for the result. By giving that ping more time, a node that is short of CPU avoids accusing
// members that are only slow. A crashed process still refuses the connection at once.
func (g *gate) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	patience := g.patience
	if timeout != g.timeout { // a probe passes the time that it has left
		patience = g.probePatience
	}
	if extra := patience(); extra > 0 {
		timeout = max(timeout, 0) + extra
	}
	c, err := g.Transport.DialTimeout(addr, timeout)
	if err != nil {
		return nil, err
	}
	return &patientConn{Conn: c, patience: patience}, nil
}

// patientConn extends the deadlines of a stream by Config.Patience. Read and SetDeadline must not
// be called concurrently.
type patientConn struct {
	net.Conn
	patience func() time.Duration
	deadline time.Time // without the extension
}

func (c *patientConn) SetDeadline(deadline time.Time) error {
	c.deadline = deadline
	if !deadline.IsZero() {
		deadline = deadline.Add(c.patience())
	}
	return c.Conn.SetDeadline(deadline)
}

// Read waits longer if the node has become starved since the deadline was set.
func (c *patientConn) Read(p []byte) (int, error) {
	for {
		n, err := c.Conn.Read(p)
		if n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
		extended := c.deadline.Add(c.patience())
		if !extended.After(time.Now()) || c.Conn.SetDeadline(extended) != nil {
			return 0, err
		}
	}
}

const (
	// membersPerPatience is the size of the largest cluster in which Config.Patience applies unchanged.
	membersPerPatience = 15
	// patienceLasts is how long a node in a larger cluster stays patient after it was starved.
	patienceLasts = 30 * time.Second
)

// scalePatience gives a larger cluster proportionally more patience. A false death there costs more,
// because every member rebuilds its ring, and a member that all others contact stalls for longer.
// The patience also lasts for a while, because one node with a quiet moment is enough to accuse a member.
func scalePatience(patience func() time.Duration, members func() int) func() time.Duration {
	var mu sync.Mutex
	var recent recentPeak
	return func() time.Duration {
		extra, size := patience(), members()
		if size <= membersPerPatience {
			return extra
		}
		mu.Lock()
		defer mu.Unlock()
		peak := recent.add(extra, time.Now())
		return peak * time.Duration(size) / membersPerPatience
	}
}

// recentPeak finds the highest patience within patienceLasts.
type recentPeak struct {
	samples []patienceSample // each is later and lower than the sample before it
}

type patienceSample struct {
	extra time.Duration
	at    time.Time
}

// add records a sample and returns the peak.
func (p *recentPeak) add(extra time.Duration, now time.Time) time.Duration {
	p.samples = slices.DeleteFunc(p.samples, func(s patienceSample) bool {
		return s.extra <= extra || now.Sub(s.at) >= patienceLasts
	})
	p.samples = append(p.samples, patienceSample{extra, now})
	return p.samples[0].extra
}
