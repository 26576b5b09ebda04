package gossip

import (
	"net"
	"time"
)

// DialTimeout implements memberlist.Transport.
//
// Before memberlist suspects a member that has missed a probe, it pings the member over TCP and
// waits for the result. By giving that ping more time, a node that is short of CPU avoids accusing
// members that are only slow. A crashed process still refuses the connection at once.
func (g *gate) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	if extra := g.patience(); extra > 0 {
		timeout = max(timeout, 0) + extra
	}
	c, err := g.Transport.DialTimeout(addr, timeout)
	if err != nil {
		return nil, err
	}
	return patientConn{c, g.patience}, nil
}

// patientConn extends the deadlines of a stream by Config.Patience.
type patientConn struct {
	net.Conn
	patience func() time.Duration
}

func (c patientConn) SetDeadline(deadline time.Time) error {
	if !deadline.IsZero() {
		deadline = deadline.Add(c.patience())
	}
	return c.Conn.SetDeadline(deadline)
}
