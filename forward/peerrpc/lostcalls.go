package peerrpc

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
)

const (
	// askReceiptsFor is how long a caller tries to get the receipts of a broken stream. The reports of the stream's
	// lost calls wait for as long.
	askReceiptsFor   = 20 * time.Second
	askReceiptsEvery = 50 * time.Millisecond
	// goneAfterRefusals is how many refused connections in a row show that the receipts are gone with their process.
	// They take about a fifth of a second. A few refusals can come from the firewall that broke the stream.
	goneAfterRefusals = 8
)

// countRefusals takes the error with which an attempt has ended.
func (c *conn) countRefusals(err error) {
	if isRefused(err) {
		c.refusals.Add(1)
	} else {
		c.refusals.Store(0)
	}
}

// resolveLost finds out in the background which lost calls of the latest stream the peer has counted. If the peer
// cannot say, their fate is unknown.
func (c *conn) resolveLost(ctx context.Context, lost batch.LostCalls) {
	if lost.IsEmpty() {
		return
	}
	request := &peerpb.ReceiptsRequest{Stream: c.streamID, FirstFrame: lost.FirstFrame()}
	c.wg.Go(func() {
		response := c.fetchReceipts(ctx, request)
		var receipts []batch.Receipt
		for _, r := range response.GetCounted() {
			receipts = append(receipts, batch.Receipt(r))
		}
		rest := batch.Unknown
		if response != nil && len(receipts) < maxReceipts { // see receiptLog.since
			rest = batch.Failed
		}
		lost.Resolve(receipts, rest)
	})
}

// fetchReceipts asks the peer once it is connected again. It returns nil if the peer's process is gone, if
// the peer stays unreachable, or if it lacks the receipts.
func (c *conn) fetchReceipts(ctx context.Context, request *peerpb.ReceiptsRequest) *peerpb.ReceiptsResponse {
	ctx, cancel := context.WithTimeout(ctx, askReceiptsFor)
	defer cancel()
	for c.refusals.Load() < goneAfterRefusals {
		if c.calls.State() == batch.Up {
			peer := peerpb.NewPeerClient(c.client.Load())
			response, err := peer.Receipts(hello(ctx, c.cfg, c.peer), request)
			if err == nil {
				return response
			}
			if status.Code(err) == codes.NotFound {
				return nil
			}
		}
		select {
		case <-time.After(askReceiptsEvery):
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}
