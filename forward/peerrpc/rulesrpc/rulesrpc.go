// Package rulesrpc is internal machinery that lets a node ask another node for the rules that it lacks. What is
// lacking, and what becomes of it, is for package internal/rulestore/live to say.
//
//	1  Ask   sends the digest of all that the caller has, and other digests that it includes
//	2  Give  there: sends what was written since, if it knows one of them
//	3  Ask   if not: sends what it has, entity by entity
//	4  Give  sends what the caller has in an older version, or not at all
//
// This package carries no promise of compatibility.
package rulesrpc

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"iter"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
)

// Giver has rules to give: a *live.Store. digest is of all that it has, and so what the
// caller then includes.
type Giver interface {
	All() (entries iter.Seq[live.Entry], digest uint64)
	Latest(digests []uint64) (latest uint64, ok bool)
	Since(theirs uint64) (entries []live.Entry, digest uint64, ok bool)
	Newer(than []live.Stamp) (entries []live.Entry, digest uint64)
}

// Give answers a caller. It returns when the caller has everything, or the stream has ended.
func Give(stream grpc.BidiStreamingServer[peerpb.RulesRequest, peerpb.RulesResponse], from Giver) error {
	asked, err := receiveRequest(stream)
	if err != nil {
		return err
	}
	if asked.Digest == 0 {
		entries, digest := from.All()
		return sendEntries(entries, digest, stream.Send)
	}
	entries, digest, ok := from.Since(sharedDigest(from, asked))
	if !ok {
		if err := stream.Send(&peerpb.RulesResponse{Unknown: true}); err != nil {
			return err
		}
		stamps, err := receiveStamps(stream)
		if err != nil {
			return err
		}
		entries, digest = from.Newer(stamps)
	}
	return sendEntries(slices.Values(entries), digest, stream.Send)
}

// sharedDigest returns the latest of the giver's digests that the caller includes, or else the
// caller's own digest.
func sharedDigest(from Giver, asked *peerpb.RulesRequest) uint64 {
	latest, ok := from.Latest(append(asked.Sums, asked.Digest))
	if !ok {
		return asked.Digest
	}
	return latest
}

func receiveStamps(stream grpc.BidiStreamingServer[peerpb.RulesRequest, peerpb.RulesResponse]) ([]live.Stamp, error) {
	var all stamps
	for {
		m, err := receiveRequest(stream)
		switch {
		case err == io.EOF:
			return all.list, nil
		case err != nil:
			return nil, err
		}
		if err := all.add(m); err != nil {
			return nil, status.Error(codes.InvalidArgument, err.Error())
		}
	}
}

// Caller has some rules, and lacks others: a *live.Store.
type Caller interface {
	Summary() live.Summary
	Included() []uint64
	Digest() []live.Stamp
	Collect(ctx context.Context, batches iter.Seq[[]live.Entry]) ([]live.Entry, error)
}

// pause is for how long nothing may come or go, not even a connection.
const pause = 3 * time.Second

var errStalled = fmt.Errorf("the member sent nothing for %v", pause)

// Ask asks a member for the rules that have lacks. Once they are merged, have includes what
// the member has, of this digest. With an error come those entries that came before it, which
// can be merged, too. Ask gives up when ctx ends, and when the member says nothing for three
// seconds.
func Ask(ctx context.Context, member grpc.ClientConnInterface, have Caller) (entries []live.Entry, digest uint64, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil) // a stream that is left early
	stalled := time.AfterFunc(pause, func() { cancel(errStalled) })
	defer stalled.Stop()
	stream, err := peerpb.NewPeerClient(member).Rules(ctx, grpc.MaxCallRecvMsgSize(maxResponse))
	if err == nil {
		entries, digest, err = ask(ctx, watched{stream, stalled}, have)
	}
	if err != nil && context.Cause(ctx) == errStalled {
		err = errStalled
	}
	return entries, digest, err
}

// watched is a stream whose timer runs while it waits for the member. The caller's own work does not count.
type watched struct {
	grpc.BidiStreamingClient[peerpb.RulesRequest, peerpb.RulesResponse]
	stalled *time.Timer
}

func (w watched) Send(m *peerpb.RulesRequest) error {
	w.stalled.Reset(pause)
	defer w.stalled.Stop()
	return w.BidiStreamingClient.Send(m)
}

func (w watched) RecvMsg(m any) error {
	w.stalled.Reset(pause)
	defer w.stalled.Stop()
	return w.BidiStreamingClient.RecvMsg(m)
}

// firstRequest has the included digests in Sums.
func firstRequest(have Caller) *peerpb.RulesRequest {
	return &peerpb.RulesRequest{Digest: have.Summary().Digest, Sums: have.Included()}
}

// ask returns the errors of Recv: they say why Send failed.
func ask(ctx context.Context, stream grpc.BidiStreamingClient[peerpb.RulesRequest, peerpb.RulesResponse], have Caller) ([]live.Entry, uint64, error) {
	_ = stream.Send(firstRequest(have))
	first, err := receiveResponse(stream)
	if err == nil && first.Unknown {
		_ = sendStamps(have.Digest(), stream.Send)
		_ = stream.CloseSend()
		first, err = receiveResponse(stream)
	}
	if err != nil {
		return nil, 0, err
	}
	answer := answer{stream: stream, first: first}
	entries, err := have.Collect(ctx, answer.batches)
	if answer.invalid != nil {
		return nil, 0, answer.invalid
	}
	if err := cmp.Or(err, answer.broken); err != nil {
		return entries, 0, err
	}
	return entries, first.Digest, nil
}

// answer is the messages with which a member sends its entries.
type answer struct {
	stream receiver
	first  *peerpb.RulesResponse

	invalid error // no store would have sent this answer
	broken  error // the stream has failed
}

// batches yields the entries of each message, until the stream ends or there is an error.
func (a *answer) batches(yield func([]live.Entry) bool) {
	var all received
	for m := a.first; ; {
		batch, err := all.read(m)
		if err != nil {
			a.invalid = err
			return
		}
		if !yield(batch) {
			return
		}
		m, err = receiveResponse(a.stream)
		if err == io.EOF {
			return
		}
		if err != nil {
			a.broken = err
			return
		}
	}
}
