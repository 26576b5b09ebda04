package live

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/membership"
)

// breakingPeer is one member whose transfers break off after the first entry, until it is mended.
type breakingPeer struct {
	store  *Store
	mended chan struct{}
}

func (*breakingPeer) Self() membership.Member { return membership.Member{ID: "a"} }

func (p *breakingPeer) Others() []membership.Member {
	return []membership.Member{{ID: "b", Rules: membership.RulesSummary{Digest: p.store.Summary().Digest}}}
}

func (p *breakingPeer) Rules(_ context.Context, _ membership.Member, have *Store) ([]Entry, uint64, error) {
	select {
	case <-p.mended:
		entries, digest := p.store.Newer(have.Digest())
		return entries, digest, nil
	default:
		first, _ := p.store.Get(tier("free"))
		return []Entry{first}, 0, errors.New("the stream broke")
	}
}

func TestPartOfTheRulesDoesNotReplaceDamagedFiles(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		const garbage = "what is this"
		if err := os.WriteFile(FileIn(dir).Path(), []byte(garbage), 0o600); err != nil {
			t.Fatal(err)
		}
		peer := &breakingPeer{store: NewStore("b"), mended: make(chan struct{})}
		put(t, peer.store, tier("free"), limits(1))
		put(t, peer.store, tier("paid"), limits(2))
		r := New(Config{
			Node: "a", Initial: new(rules.Set), Empty: new(rules.Set), Peers: peer,
			Announce: func(membership.RulesSummary) {}, Prepare: func(*rules.Set) {},
			Logger: slog.New(slog.DiscardHandler),
		})
		if err := r.Load(dir); err != nil {
			t.Fatal(err)
		}
		go r.Run(t.Context())

		if err := r.Recover(t.Context()); err == nil || !r.Damaged() {
			t.Errorf("after a broken transfer: %v, damaged: %v", err, r.Damaged())
		}
		if content, _ := os.ReadFile(FileIn(dir).Path()); string(content) != garbage {
			t.Errorf("the damaged file became %q", content)
		}

		close(peer.mended)
		if err := r.Recover(t.Context()); err != nil || r.Damaged() {
			t.Fatalf("after a whole transfer: %v, damaged: %v", err, r.Damaged())
		}
		if again, _ := keptIn(t, dir); again.Summary() != peer.store.Summary() {
			t.Errorf("the directory has %+v, want %+v", again.Summary(), peer.store.Summary())
		}
	})
}
