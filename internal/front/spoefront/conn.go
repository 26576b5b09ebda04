package spoefront

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dropmorepackets/haproxy-go/pkg/encoding"

	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/overload/admission"
	"github.com/ringlimit/ringlimit/internal/transport/socket"
)

// Limits on what a connection may occupy.
const (
	helloTimeout = 5 * time.Second
	idleTimeout  = 2 * time.Minute
	frameTimeout = 5 * time.Second // for the rest of a large frame
	writeTimeout = 5 * time.Second
	// lingerTime is how long HAProxy has to read a disconnect. If the agent closed at once, with frames
	// unread, the kernel would reset the connection, and HAProxy lose the last answers.
	lingerTime = time.Second
	// maxWaiting is how many messages of a connection are decided at once. HAProxy sends 20, unless
	// max-waiting-frames says otherwise. Further messages are not read until one is answered.
	maxWaiting = 1024
)

// conn is one connection of HAProxy.
type conn struct {
	net.Conn
	server    *Server
	welcome   context.Context // ends when nothing more is to be read
	in        *bufio.Reader
	frameSize int
	caller    access.Caller // without the token, which each message has

	authorized bool   // it has sent a message that it may send
	endCode    uint32 // replaces codeNormal
	evicted    atomic.Bool
	dismiss    context.CancelFunc // ends welcome
	closed     chan struct{}

	deciding sync.WaitGroup
	writing  sync.Mutex
	out      []byte // room for a frame
}

func newConn(welcome context.Context, s *Server, c net.Conn) *conn {
	if _, secure := c.(*tls.Conn); !secure {
		c = socket.New(c)
	}
	welcome, dismiss := context.WithCancel(welcome)
	return &conn{Conn: c, server: s, welcome: welcome, dismiss: dismiss, closed: make(chan struct{}), in: bufio.NewReader(c)}
}

// evict ends the connection to make room for another connection.
func (c *conn) evict() {
	c.evicted.Store(true)
	c.dismiss()
}

// serve returns when the connection has ended, and all its messages are decided.
func (c *conn) serve() {
	ctx, cancel := context.WithCancel(admission.FromGateway(c.server.killed))
	defer cancel()
	defer c.dismiss()
	defer close(c.closed)
	defer c.server.sessions.remove(c)
	defer c.server.strangers.remove(c)
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()

	err := c.readAll(ctx)
	end, orderly := errors.AsType[*ending](err)
	if !orderly {
		cancel() // nobody waits for the answers
	}
	c.deciding.Wait()
	if !orderly {
		return
	}
	if c.evicted.Load() && !c.authorized {
		c.server.logOnce("closing a connection to the SPOE port", errCrowded)
		c.write(disconnectOf(errCrowded))
		return
	}
	if end.code == codeNormal {
		end = &ending{c.endCode, end.message}
	} else {
		c.server.logOnce("closing a connection to the SPOE port", end)
	}
	c.write(disconnectOf(end))
	_ = c.SetReadDeadline(time.Now().Add(lingerTime))
	_, _ = io.Copy(io.Discard, c.in) // until HAProxy closes
}

// readAll returns why no more is read. It leaves the read deadline to the caller.
func (c *conn) readAll(ctx context.Context) error {
	interrupted := make(chan struct{})
	callOff := context.AfterFunc(c.welcome, func() {
		_ = c.SetReadDeadline(time.Now())
		close(interrupted)
	})
	defer func() {
		if !callOff() {
			<-interrupted
		}
	}()
	err := c.greet()
	if err == nil {
		err = c.answerAll(ctx)
	}
	switch {
	case !errors.Is(err, os.ErrDeadlineExceeded):
		return err
	case c.welcome.Err() != nil:
		return errStopping
	}
	return errIdle
}

var (
	errStopping = &ending{codeNormal, "the node is shutting down"}
	errIdle     = &ending{codeNormal, "the connection is idle"}
	errGoodbye  = &ending{codeNormal, "normal"}
)

// allowTime sets the deadline for reading, and returns an error if reading should stop.
func (c *conn) allowTime(timeout time.Duration) error {
	_ = c.SetReadDeadline(time.Now().Add(timeout))
	if c.welcome.Err() != nil { // checked second, because the new deadline may have replaced that of the stop
		return errStopping
	}
	return nil
}

// read returns the next frame, whose memory the caller has to release. If there is no memory for the frame, it has no
// payload, and the error is errNoMemory.
func (c *conn) read(limit int, timeout time.Duration) (frame, error) {
	if err := c.allowTime(timeout); err != nil {
		return frame{}, err
	}
	size, err := readSize(c.in, limit)
	if err != nil {
		return frame{}, err
	}
	if size > smallFrame {
		return c.readLarge(size)
	}
	return readFrame(c.in, size)
}

// readLarge is read for a frame that needs memory from a budget.
func (c *conn) readLarge(size int) (frame, error) {
	if err := c.allowTime(frameTimeout); err != nil {
		return frame{}, err
	}
	budget := c.server.strangersMemory
	if c.authorized {
		budget = c.server.authorizedMemory
	}
	memory, ok := reserve(budget, size)
	if !ok {
		return skipFrame(c.in, size)
	}
	f, err := readFrame(c.in, size)
	if err != nil {
		memory.release()
		return frame{}, err
	}
	f.memory = memory
	return f, nil
}

// write closes the connection if it cannot write, so that the reader ends too.
func (c *conn) write(f frame) {
	c.writing.Lock()
	defer c.writing.Unlock()
	c.out = f.appendTo(c.out[:0])
	_ = c.SetWriteDeadline(time.Now().Add(writeTimeout))
	if _, err := c.Write(c.out); err != nil {
		c.Close()
	}
}

// inspect waits for the first bytes, and shows them to Config.Inspect.
func (c *conn) inspect() error {
	if c.server.cfg.Inspect == nil {
		return nil
	}
	if err := c.allowTime(helloTimeout); err != nil {
		return err
	}
	_, err := c.in.Peek(1)
	first, _ := c.in.Peek(c.in.Buffered())
	c.server.cfg.Inspect(c.Conn, first, err)
	return err
}

// greet answers HAProxy's hello. For a health check, which ends with that, it returns io.EOF.
func (c *conn) greet() error {
	if err := c.inspect(); err != nil {
		return err
	}
	f, err := c.read(helloFrame, helloTimeout)
	if err != nil {
		return err
	}
	var versions, capabilities string
	var size int64
	var healthCheck bool
	err = f.eachValue(func(v *encoding.KVEntry) {
		switch string(v.NameBytes()) {
		case "supported-versions":
			versions = string(v.ValueBytes())
		case "capabilities":
			capabilities = string(v.ValueBytes())
		case "max-frame-size":
			size = v.ValueInt()
		case "healthcheck":
			healthCheck = v.ValueBool()
		}
	})
	switch {
	case err != nil || f.kind != haproxyHello:
		return errInvalid
	case !slices.ContainsFunc(strings.Split(versions, ","), func(v string) bool { return strings.HasPrefix(strings.TrimSpace(v), "2.") }):
		return &ending{codeVersion, "the agent requires SPOP 2.0, which this HAProxy does not offer"}
	case size < minFrame || size > maxFrame:
		return &ending{codeSize, fmt.Sprintf("max-frame-size is %d; it must be from %d to %d", size, minFrame, maxFrame)}
	}
	if !healthCheck {
		c.server.sessions.add(c) // before ready is asked, so that a drain cannot miss it
	}
	if err := c.server.ready(); err != nil {
		if healthCheck {
			c.server.sessions.drain(c.welcome)
		}
		return err
	}
	if secure, ok := c.Conn.(*tls.Conn); ok {
		state := secure.ConnectionState()
		c.caller = access.CallerOf(func(string) []string { return nil }, &state)
	}
	c.frameSize = int(size)
	c.endCode = initialEndCode(capabilities)
	c.write(helloOf(c.frameSize))
	if healthCheck {
		return io.EOF
	}
	return nil
}

// initialEndCode returns the code that closes a connection whose first message has not arrived. It is chosen from the
// capabilities in the hello, because a leaving node must not keep connections open to wait for that message: HAProxy
// would spend one retry of a request on each of them.
func initialEndCode(capabilities string) uint32 {
	for capability := range strings.SplitSeq(capabilities, ",") {
		if strings.TrimSpace(capability) == "async" { // only HAProxy before 3.1 offers it, and does so by default
			return codeNormal
		}
	}
	return codeRetry
}

// answerAll has each message decided by a goroutine of its own, and returns why no more are read.
func (c *conn) answerAll(ctx context.Context) error {
	waiting := make(chan struct{}, maxWaiting)
	for {
		f, err := c.read(c.frameSize, idleTimeout)
		switch {
		case err != nil && !errors.Is(err, errNoMemory):
			return err
		case f.kind == haproxyDisconnect:
			f.memory.release()
			return errGoodbye
		case f.kind != notify:
			f.memory.release()
			continue // SPOP lets an agent skip frames that it does not know
		}
		var m *message
		if err == nil {
			m, err = c.accept(f)
		}
		if err != nil {
			f.memory.release()
			c.write(c.server.refuse(f, err, c.frameSize))
		} else {
			waiting <- struct{}{}
			c.deciding.Go(func() {
				answer := c.server.decide(ctx, f, m, c.frameSize)
				f.memory.release()
				c.write(answer)
				<-waiting
			})
		}
		if err := c.server.ready(); err != nil {
			return err
		}
	}
}

// accept returns the message in a notify, unless it is malformed or its sender may not ask.
func (c *conn) accept(f frame) (*message, error) {
	m, err := readMessage(f)
	if err != nil {
		return nil, err
	}
	c.endCode = codeNormal
	if m.wantsRetryCode {
		c.endCode = codeRetry
	}
	if err := c.server.authorize(m, c.caller); err != nil {
		return nil, err
	}
	if !c.authorized {
		c.authorized = true
		c.server.strangers.remove(c)
	}
	return m, nil
}
