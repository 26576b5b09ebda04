package peerrpc

import (
	"fmt"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/forward/peerrpc/transferrpc"
	"github.com/ringlimit/ringlimit/internal/transport/dataconn"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// transferFrames is a transferrpc.Shortcut that shares the data connection of the checks. Replication then
// costs about as much as a forwarded check, and needs no connection of its own.
type transferFrames struct {
	poster dataconn.Poster
	cork   *dataconn.Cork
	frame  peerpb.Frame
	out    []byte
}

func (t *transferFrames) Ready() bool { return t.poster.Ready() }

func (t *transferFrames) Post(message []byte) {
	t.frame.Id, t.frame.Records = transferID, message
	t.out = appendFrame(t.out[:0], &t.frame)
	t.cork.Post(t.poster, t.out)
}

// useShortcut sends the frequent transfer messages on a stream of checks, if the stream allows it.
func (c *conn) useShortcut(checks *dataconn.Stream) {
	poster := dataconn.PosterOf(checks)
	if poster != nil {
		c.transfer.UseShortcut(&transferFrames{poster: poster, cork: c.cfg.cork})
	}
}

// transferReceiver returns a function that passes on the transfer frames of one stream of checks.
func (s *Server) transferReceiver(from caller) func(message []byte) error {
	reader := transferrpc.NewShortcutReader(s.counters())
	return func(message []byte) error {
		m, err := reader.Decode(message)
		if err != nil {
			return fmt.Errorf("%w: %w", errBadFrame, err)
		}
		if m != nil {
			s.receive(from, m)
		}
		return nil
	}
}

func (s *Server) receive(from caller, m transfer.Message) { s.cfg.Receive(from.id, from.boot, m) }
