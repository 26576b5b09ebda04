package peerrpc

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/forward/peerrpc/rulesrpc"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/membership"
)

func written(t testing.TB, n int) *live.Store {
	t.Helper()
	var entries []live.Entry
	for i := range n {
		body := fmt.Appendf(nil, `{"rules":[{"name":"all","algorithm":"fixed_window","limit":%d,"window":"60s"}]}`, i)
		entries = append(entries, live.Entry{Name: rules.EntityName{Kind: rules.TierEntity, Name: fmt.Sprint("t", i)}, Version: live.Version{Count: uint64(i + 1), Node: "owner"}, Body: body})
	}
	entries = append(entries, live.Entry{Name: rules.EntityName{Kind: rules.ClientEntity, Name: "gone\x00"}, Version: live.Version{Count: uint64(n + 1), Node: "owner"}})
	s := live.NewStore("owner")
	if _, _, err := s.Merge(entries); err != nil {
		t.Fatal(err)
	}
	return s
}

func givingRules(t testing.TB, s rulesrpc.Giver) *pair {
	cfg := serverConfig("owner", holding(testPartitions))
	cfg.Rules = s
	return newPairWith(t, cfg)
}

func (p *pair) pull(t testing.TB, have *live.Store) (n int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	entries, digest, err := p.pool.Rules(ctx, ownerMember, have)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := have.Merge(entries); err != nil {
		t.Fatal(err)
	}
	if !have.Includes(digest) {
		t.Error("the digest of what came is not included")
	}
	return len(entries)
}

// The caller gets all it lacks, over several messages; after one more change only
// that; and nothing if nothing changed.
func TestRulesGiveWhatTheCallerLacks(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		giver, caller := written(t, 900), live.NewStore("caller")
		p := givingRules(t, giver)
		defer p.stop()
		if n := p.pull(t, caller); n != 901 || caller.Summary() != giver.Summary() {
			t.Errorf("%d came; %+v, %+v", n, caller.Summary(), giver.Summary())
		}
		if n := p.pull(t, caller); n != 0 {
			t.Errorf("%d came of equal rules", n)
		}
		name := rules.EntityName{Kind: rules.TierEntity, Name: "t5"}
		body := []byte(`{"rules":[{"name":"all","algorithm":"fixed_window","limit":9,"window":"60s"}]}`)
		if _, _, err := giver.Put(name, body, live.Precondition{}); err != nil {
			t.Fatal(err)
		}
		if n := p.pull(t, caller); n != 1 || caller.Summary() != giver.Summary() {
			t.Errorf("%d came of one change", n)
		}
		for _, s := range []*live.Store{caller, giver} { // both write: the digests tell nothing
			if _, _, err := s.Put(name, body, live.Precondition{}); err != nil {
				t.Fatal(err)
			}
		}
		if n := p.pull(t, caller); n != 1 {
			t.Errorf("%d came when both had written", n)
		}
	})
}

func TestRulesOfWhoHasNoneAndOfWhoIsGone(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := givingRules(t, nil)
		defer p.stop()
		ask := func(m membership.Member) (took time.Duration, err error) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			start := time.Now()
			_, _, err = p.pool.Rules(ctx, m, live.NewStore("caller"))
			return time.Since(start), err
		}
		if _, err := ask(ownerMember); status.Code(err) != codes.Unimplemented {
			t.Errorf("of a node that gives none: %v", err)
		}
		if took, err := ask(membership.Member{ID: "gone", Boot: 1, Peer: "gone:1"}); status.Code(err) != codes.Unavailable || took > time.Millisecond {
			t.Errorf("of a node that is gone: %v after %v", err, took)
		}
		earlier := ownerMember
		earlier.Boot = 0
		if took, err := ask(earlier); err == nil || took > time.Millisecond {
			t.Errorf("of a run that is over: %v after %v", err, took)
		}
	})
}

// stuck is a giver that does not come to an answer.
type stuck struct {
	rulesrpc.Giver
	free chan struct{}
}

func (s stuck) All() (iter.Seq[live.Entry], uint64) {
	<-s.free
	return slices.Values([]live.Entry(nil)), 0
}

func TestRulesOfWhoSaysNothing(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		giver := stuck{free: make(chan struct{})}
		p := givingRules(t, giver)
		defer p.stop()
		defer close(giver.free)
		start := time.Now()
		_, _, err := p.pool.Rules(t.Context(), ownerMember, live.NewStore("caller"))
		if took := time.Since(start); err == nil || !strings.Contains(err.Error(), "sent nothing for") || took != 3*time.Second {
			t.Errorf("%v after %v", err, took)
		}
	})
}

// A peer that opens a stream and says nothing, or never comes to an end, is sent
// away.
func TestRulesStreamsEnd(t *testing.T) {
	type asking = grpc.BidiStreamingClient[peerpb.RulesRequest, peerpb.RulesResponse]
	for name, say := range map[string]func(asking){
		"nothing": func(asking) {},
		"without end": func(s asking) {
			_ = s.Send(&peerpb.RulesRequest{Digest: 12345})
			for s.Send(&peerpb.RulesRequest{}) == nil {
				time.Sleep(time.Second)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				p := givingRules(t, written(t, 3))
				defer p.stop()
				cc, err := p.pool.cfg.client(ownerMember, connectTimeout, p.net.dial)
				if err != nil {
					t.Fatal(err)
				}
				defer cc.Close()
				ctx, cancel := context.WithTimeout(hello(t.Context(), p.pool.cfg, ownerMember), 2*rulesTime)
				defer cancel()
				start := time.Now()
				stream, err := peerpb.NewPeerClient(cc).Rules(ctx)
				if err != nil {
					t.Fatal(err)
				}
				say(stream)
				for err == nil {
					_, err = stream.Recv()
				}
				if took := time.Since(start); took > rulesTime+time.Second || !strings.Contains(err.Error(), "did not request") {
					t.Errorf("%v after %v", err, took)
				}
			})
		})
	}
}

// A stranger's bad stamps end the stream with the reason, which is logged.
func TestBadStampsEndTheStream(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var log journal
		cfg := serverConfig("owner", holding(testPartitions))
		cfg.Rules, cfg.Logger = written(t, 3), log.logger()
		p := newPairWith(t, cfg)
		defer p.stop()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, _, err := p.pool.Rules(ctx, ownerMember, liar{live.NewStore("liar")})
		if status.Code(err) != codes.InvalidArgument || !strings.Contains(log.take(), "refused a peer's stream") {
			t.Errorf("%v", err)
		}
	})
}

// liar has stamps that no store has.
type liar struct{ *live.Store }

func (liar) Summary() live.Summary { return live.Summary{Digest: 12345} }

func (liar) Digest() []live.Stamp { return []live.Stamp{{Name: rules.EntityName{Kind: "NONE"}}} }
