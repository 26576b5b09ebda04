package fastpath

import (
	"crypto/tls"
	"net"
	"time"
)

// A timedConn has deadlines that rarely cost anything. Each change of a socket's deadline changes a timer, and may
// wake another thread. So a read deadline is only set when there is a read, and long timeouts may be a little late.
type timedConn struct {
	net.Conn
	writeTimeout time.Duration

	readDeadline time.Time
	readSlack    time.Duration

	socketRead, socketWrite time.Time // the deadlines that the socket has
}

// slackOf returns by how much a long timeout may be late.
func slackOf(timeout time.Duration) time.Duration { return timeout / 16 }

// readBy makes reads fail after the deadline, or at most slack later.
func (c *timedConn) readBy(deadline time.Time, slack time.Duration) {
	c.readDeadline = deadline
	c.readSlack = slack
}

func (c *timedConn) Read(p []byte) (int, error) {
	if !within(c.socketRead, c.readDeadline, c.readSlack) {
		c.socketRead = c.readDeadline.Add(c.readSlack)
		if err := c.SetReadDeadline(c.socketRead); err != nil {
			return 0, err
		}
	}
	return c.Conn.Read(p)
}

func (c *timedConn) Write(p []byte) (int, error) {
	deadline := time.Now().Add(c.writeTimeout)
	if slack := slackOf(c.writeTimeout); !within(c.socketWrite, deadline, slack) {
		c.socketWrite = deadline.Add(slack)
		if err := c.SetWriteDeadline(c.socketWrite); err != nil {
			return 0, err
		}
	}
	n, err := c.Conn.Write(p)
	if _, secured := c.Conn.(*tls.Conn); secured && err == nil {
		// TLS also writes while it reads, to answer a key update. An old deadline would then break the connection.
		c.socketWrite = time.Time{}
		err = c.SetWriteDeadline(c.socketWrite)
	}
	return n, err
}

// within reports whether t is at the deadline, or at most slack after it.
func within(t, deadline time.Time, slack time.Duration) bool {
	late := t.Sub(deadline)
	return late >= 0 && late <= slack
}
