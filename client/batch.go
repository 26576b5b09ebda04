package client

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/limit"
)

// Result is the result of one check in a batch: a verdict, or an error as [Client.Check] would return
// it.
type Result struct {
	Verdict limit.Verdict
	Err     error
}

// CheckBatch asks one node to decide up to 1,000 requests, each independently. Requests with the same
// key are charged in order. The results are in the order of the requests, and an invalid request has
// its error in its result. An error returned by CheckBatch applies to all requests.
//
// A batch cannot hold quota. If a request has Holds set, all requests with its key are sent with Check
// after the others, and each result has its own error.
func (c *Client) CheckBatch(ctx context.Context, reqs []limit.Request) ([]Result, error) {
	b := newChecks(reqs)
	if err := b.fits(); err != nil {
		return nil, err
	}
	if len(b.sent) > 0 || len(b.holding) == 0 {
		if err := c.send(ctx, b); err != nil && (c.cfg.FailFast || !b.leaveToShadows(ctx, reqs, err)) {
			return nil, err
		}
	}
	for _, i := range b.sent {
		result := &b.results[i]
		result.Verdict, result.Err = c.allowUnanswered(ctx, &reqs[i], result.Verdict, result.Err)
	}
	var checking sync.WaitGroup
	for _, indexes := range b.holding {
		checking.Go(func() {
			for _, i := range indexes {
				b.results[i].Verdict, b.results[i].Err = c.Check(ctx, reqs[i])
			}
		})
	}
	checking.Wait()
	return b.results, nil
}

const batchMethod = "/ringlimit.v1.RateLimiter/CheckBatch"

// send sends the batch's message and reads the results.
func (c *Client) send(ctx context.Context, b *checks) error {
	answer, st, err := c.callUnary(ctx, batchMethod, b.message)
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	switch st.Code() {
	case codes.OK:
		return b.read(string(answer))
	case codes.DeadlineExceeded:
		return ErrTimeout
	case codes.Unavailable, codes.Canceled:
		return ErrLost
	}
	return &NodeError{st.Code(), st.Message()}
}

// checks are those of one CheckBatch.
type checks struct {
	message wire.Out
	results []Result
	sent    []int            // the indexes of the requests that are in the message
	holding map[string][]int // the indexes of the requests whose key has a request with Holds, by key
}

func newChecks(reqs []limit.Request) *checks {
	b := &checks{results: make([]Result, len(reqs)), sent: make([]int, 0, len(reqs))}
	b.holding = map[string][]int{}
	for i := range reqs {
		if reqs[i].Holds != nil {
			b.holding[reqs[i].Key] = nil
		}
	}
	for i := range reqs {
		if indexes, holds := b.holding[reqs[i].Key]; holds {
			b.holding[reqs[i].Key] = append(indexes, i)
			continue
		}
		req := reqs[i]
		if err := prepare(&req); err != nil {
			b.results[i].Err = err
			continue
		}
		b.message = wire.AppendBatchCheck(b.message, &req)
		b.sent = append(b.sent, i)
	}
	return b
}

// leaveToShadows gives each request that was sent the error of an outage, and reports whether it did. It does so only if all
// of them are dry runs, which an outage does not fail.
func (b *checks) leaveToShadows(ctx context.Context, reqs []limit.Request, err error) bool {
	isEnforced := func(i int) bool { return !requests.IsShadow(&reqs[i]) }
	if !requests.IsOutage(err) || ctx.Err() != nil || len(b.sent) == 0 || slices.ContainsFunc(b.sent, isEnforced) {
		return false
	}
	for _, i := range b.sent {
		b.results[i].Err = err
	}
	return true
}

func (b *checks) fits() error {
	problem := ""
	switch {
	case len(b.results) > wire.MaxChecks:
		problem = fmt.Sprintf("has %d entries; at most %d are allowed", len(b.results), wire.MaxChecks)
	case len(b.message) > wire.MaxBatchBytes:
		problem = fmt.Sprintf("is %d bytes long; at most %d are allowed", len(b.message), wire.MaxBatchBytes)
	default:
		return nil
	}
	return &limit.InputError{Field: "checks", Problem: problem + ": split the batch"}
}

// read takes the node's answer.
func (b *checks) read(message string) error {
	answers, err := wire.ReadResults(message)
	if err == nil && len(answers) != len(b.sent) {
		err = fmt.Errorf("has %d results", len(answers))
	}
	if err != nil {
		return &NodeError{codes.Internal, fmt.Sprintf("its response to %d checks %v", len(b.sent), err)}
	}
	for k, i := range b.sent {
		b.results[i] = Result{answers[k].Verdict, errorOf(answers[k].Err)}
	}
	return nil
}

// lookAgain is how often a batch looks for a connection that is about to be.
const lookAgain = time.Millisecond

// connection is one to a node that is up. It waits while some still connect: gRPC
// would wait for one of them, which may be silent. It has to be given back by put.
func (c *Client) connection(ctx context.Context, pick func() *node) (*node, *sharedConn, error) {
	for {
		n := pick()
		if n == nil {
			return nil, nil, c.nobody()
		}
		if n.is(batch.Up) {
			if cc := n.conn.get(); cc != nil {
				return n, cc, nil
			}
		}
		if c.sleep(ctx, lookAgain) != nil {
			return nil, nil, c.nobody()
		}
	}
}
