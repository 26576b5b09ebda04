package peerrpc

import (
	"context"
	"time"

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
// cannot say, the calls are treated as uncounted.
func (c *conn) resolveLost(ctx context.Context, lost batch.LostCalls) {
	if lost.IsEmpty() {
		return
	}
	request := &peerpb.ReceiptsRequest{Stream: c.streamID, FirstFrame: lost.FirstFrame()}
	c.wg.Go(func() {
		var receipts []batch.Receipt
		for _, r := range c.fetchReceipts(ctx, request) {
			receipts = append(receipts, batch.Receipt(r))
		}
		lost.Resolve(receipts)
	})
}

// fetchReceipts asks the peer once it is connected again. It returns nil if the peer's process is gone, or if
// the peer stays unreachable.
func (c *conn) fetchReceipts(ctx context.Context, request *peerpb.ReceiptsRequest) []uint64 {
	ctx, cancel := context.WithTimeout(ctx, askReceiptsFor)
	defer cancel()
	for c.refusals.Load() < goneAfterRefusals {
		if c.calls.State() == batch.Up {
			peer := peerpb.NewPeerClient(c.client.Load())
			response, err := peer.Receipts(hello(ctx, c.cfg, c.peer), request)
			if err == nil {
				return response.GetCounted()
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
