package peerrpc

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/owner"
)

// When a stream of checks breaks, the caller cannot tell whether a call or only its answer was lost. The owner
// therefore keeps receipts for the latest calls that it has counted. lostcalls.go has the caller's side.

const (
	// maxReceipts is twice what the frames without a reply can contain. The rest is for calls whose answer is late.
	maxReceipts = 2 * batch.MaxUnread * batch.MaxCalls
	// keepReceiptsFor is how long receipts outlive their stream, at least.
	keepReceiptsFor = 30 * time.Second
)

// A receiptLog has the receipts of one stream. Its zero value is ready to use.
type receiptLog struct {
	mu          sync.Mutex
	receipts    []batch.Receipt // a ring buffer, once it is full
	oldest      int
	dropped     uint64 // the latest frame that has lost a receipt
	sealed      bool   // the caller has asked for the receipts, so no more frames may be decided
	deciding    bool   // a frame is between beginFrame and endFrame
	parkedUntil int64  // a parked call may be counted until then
}

// beginFrame reports whether another frame may be decided. If so, endFrame must follow.
func (l *receiptLog) beginFrame() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.deciding = !l.sealed
	return l.deciding
}

// endFrame records the results of a frame. errs has an entry for each record, which is nil if the record has a result.
func (l *receiptLog) endFrame(frame uint64, deadline int64, errs []error, results []owner.Result) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.deciding = false
	for index, err := range errs {
		if err != nil {
			continue
		}
		r := &results[0]
		results = results[1:]
		switch {
		case r.Taken, r.Err == nil && r.Verdict.Allowed:
			l.push(batch.NewReceipt(frame, index))
		case errors.Is(r.Err, owner.ErrLater):
			l.parkedUntil = max(l.parkedUntil, deadline)
		}
	}
}

// add records a call that was counted after it had been parked.
func (l *receiptLog) add(r batch.Receipt) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.push(r)
}

func (l *receiptLog) push(r batch.Receipt) {
	if len(l.receipts) < maxReceipts {
		l.receipts = append(l.receipts, r)
		return
	}
	l.dropped = max(l.dropped, l.receipts[l.oldest].Frame())
	l.receipts[l.oldest] = r
	l.oldest = (l.oldest + 1) % maxReceipts
}

// seal keeps further frames from being decided, and reports whether the log is complete.
func (l *receiptLog) seal(now int64) (complete bool) {
	const margin = 50 * time.Millisecond // for a parked call that is being decided at its deadline
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sealed = true
	return !l.deciding && now >= l.parkedUntil+int64(margin)
}

// since returns the receipts of the given frame and of all later frames. If some of them may have been dropped, it returns
// all maxReceipts receipts, which tells the caller so.
func (l *receiptLog) since(frame uint64) (receipts []uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range l.receipts {
		if r.Frame() >= frame || l.dropped >= frame {
			receipts = append(receipts, uint64(r))
		}
	}
	return receipts
}

// receiptLogs has the logs of a server's current and recent streams. Its zero value is ready to use.
type receiptLogs struct {
	mu       sync.Mutex
	byStream map[string]keptLog
}

type keptLog struct {
	log     *receiptLog
	endedAt int64 // 0 while the stream is open
}

// add stores the log of a new stream, and drops the logs that have expired.
func (ls *receiptLogs) add(now int64, stream string, log *receiptLog) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	maps.DeleteFunc(ls.byStream, func(_ string, k keptLog) bool {
		return k.endedAt != 0 && now-k.endedAt > int64(keepReceiptsFor)
	})
	if ls.byStream == nil {
		ls.byStream = map[string]keptLog{}
	}
	ls.byStream[stream] = keptLog{log: log}
}

// end starts the expiry of a log, unless another log has replaced it. That happens if the caller cannot open a data
// connection, because it then opens a second stream with the same id.
func (ls *receiptLogs) end(now int64, stream string, log *receiptLog) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.byStream[stream].log == log {
		ls.byStream[stream] = keptLog{log: log, endedAt: now}
	}
}

// find returns a stream's log, or nil.
func (ls *receiptLogs) find(stream string) *receiptLog {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return ls.byStream[stream].log
}

// offerReceipts lets the caller of a stream ask for its log. Call end when the stream has ended.
func (s *Server) offerReceipts(ctx context.Context, log *receiptLog) (end func()) {
	md, _ := metadata.FromIncomingContext(ctx)
	stream := single(md, streamKey)
	s.receipts.add(s.cfg.Now(), stream, log)
	return func() { s.receipts.end(s.cfg.Now(), stream, log) }
}

var errNoReceipts = status.Error(codes.NotFound, "this node cannot say which calls of the stream it has counted")

// Receipts implements the peer protocol.
func (s *Server) Receipts(ctx context.Context, in *peerpb.ReceiptsRequest) (*peerpb.ReceiptsResponse, error) {
	if _, err := s.admit(ctx); err != nil {
		return nil, err
	}
	log := s.receipts.find(in.GetStream())
	if log == nil {
		return nil, errNoReceipts
	}
	for !log.seal(s.cfg.Now()) {
		select {
		case <-time.After(askReceiptsEvery):
		case <-s.stopping.Done():
			return nil, errNoReceipts
		case <-ctx.Done():
			return nil, status.FromContextError(ctx.Err()).Err()
		}
	}
	return &peerpb.ReceiptsResponse{Counted: log.since(in.GetFirstFrame())}, nil
}
