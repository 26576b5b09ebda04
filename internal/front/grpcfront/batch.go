package grpcfront

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/limit"
)

// batch has the checks of one CheckBatch. Batches are pooled, because their buffers are several
// times larger than the messages.
type batch struct {
	backend.Batch
	server *Server
	bodies []string
	rules  wire.Numbers // of the results
}

func (s *Server) newBatch() *batch {
	b := &batch{server: s}
	b.Encode = b.appendResult
	return b
}

func (s *Server) checkBatch(ctx context.Context, ask string) (wire.Final, error) {
	b, ok := s.batchPool.Get().(*batch)
	if !ok {
		b = s.newBatch()
	}
	defer b.release()
	if err := b.read(ask); err != nil {
		return nil, err
	}
	if err := b.checkResponseSize(ctx); err != nil {
		return nil, err
	}
	b.Decide(ctx, s.cfg.Checker)
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return b.response(), nil
}

// release puts the buffers back into the pool, without references to the client's data and to
// rules. It drops them if there are explanations, which may be large.
func (b *batch) release() {
	if b.Explains() {
		return
	}
	clear(b.bodies)
	b.bodies, b.rules = b.bodies[:0], wire.Numbers{}
	b.Reset()
	b.server.batchPool.Put(b)
}

func (b *batch) read(ask string) (err error) {
	if b.bodies, err = wire.ReadBatch(ask, b.bodies); err != nil {
		return err
	}
	b.Grow(len(b.bodies), len(b.bodies)*verdictBytes)
	for _, body := range b.bodies {
		var c wire.Check
		err := b.server.readCheck(body, &c)
		b.Add(c.Request, c.Explain, err)
	}
	return nil
}

// appendResult appends the result of one check.
func (b *batch) appendResult(out []byte, _ int, v *limit.Verdict, explanation []byte, err error) []byte {
	if err != nil {
		return wire.AppendResultError(out, b.server.failure(err))
	}
	return wire.AppendResult(out, v, explanation, b.server.cfg.Now(), &b.rules)
}

func (b *batch) response() wire.Final {
	const ruleBytes = 256
	length, _ := b.Size()
	out := make([]byte, 0, length+ruleBytes)
	for _, result := range b.Results() {
		out = append(out, result...)
	}
	return wire.AppendRules(out, &b.rules)
}

// maxResponseBytes is the largest message that gRPC clients accept by default. They would lose
// a larger response, although its checks were charged.
const maxResponseBytes = 4 << 20

// The largest sizes of parts of a response, without names: for a limit, for a rule that is
// described for the first time, and for a check without a limit, which may turn out to be
// invalid.
const (
	limitBytes = 112
	ruleBytes  = 192
	errorBytes = 1 << 10 // front.NewProblem cuts what quotes the client
	// worstBytes is for a check with the most limits that it may have.
	worstBytes = limit.MaxLimits << 10
)

// checkResponseSize refuses checks whose response would be too large, before any of them is
// charged.
func (b *batch) checkResponseSize(ctx context.Context) error {
	explanations, err := b.explanationsSize(ctx)
	if err != nil {
		return err
	}
	errors, _ := b.Size() // of invalid checks
	room := maxResponseBytes - errors - explanations
	if len(b.Valid)*worstBytes <= room || b.responseSize(nil) <= room || b.responseSize(map[*algorithm.Rule]bool{}) <= room {
		return nil
	}
	return &limit.InputError{Field: "checks", Problem: "would produce a response larger than 4 MiB, which clients reject; split the batch"}
}

// responseSize returns an upper bound for the response. If seen is nil, it counts a rule each
// time that a check needs it: that is faster, and usually small enough.
func (b *batch) responseSize(seen map[*algorithm.Rule]bool) (bytes int) {
	b.server.cfg.Checker.EachLimits(b.Valid, func(limits []*algorithm.Rule) {
		if len(limits) == 0 {
			bytes += errorBytes
			return
		}
		longest := 0 // of the limit that binds, perhaps, which is named twice
		for _, r := range limits {
			bytes += limitBytes + len(r.Name)
			longest = max(longest, len(r.Name))
			if !seen[r] {
				bytes += ruleBytes + len(r.Name) + len(r.Tier) + len(r.Timezone)
			}
			if seen != nil {
				seen[r] = true
			}
		}
		bytes += limitBytes + longest
	})
	return bytes
}

// explanationsSize gets the explanations without charging anything.
func (b *batch) explanationsSize(ctx context.Context) (bytes int, err error) {
	for req := range b.Explained() {
		req.Peek = true
		_, explanation, err := b.server.cfg.Checker.CheckExplained(ctx, req)
		if err != nil && ctx.Err() != nil {
			return 0, err
		}
		bytes += len(explanation)
	}
	return bytes, nil
}
