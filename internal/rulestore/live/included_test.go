package live

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
)

// While two stores are changed all the time, they never have the same digest. Each pull still brings
// only what is new.
func TestAMemberIsAskedForWhatFollowsTheLastPull(t *testing.T) {
	play(t, func(t *testing.T, p *pulling) {
		member := NewStore("member")
		for i := range 2 * recentDigests {
			put(t, p.store, client(fmt.Sprint("here", i)), limits(1))
			put(t, member, client(fmt.Sprint("there", i)), limits(1))
			p.join("member", member.Summary(), func(context.Context) ([]Entry, uint64, error) {
				latest, _ := member.Latest(p.store.Included())
				entries, digest, ok := member.Since(latest)
				if !ok || len(entries) != 2 { // the client and the writer record
					t.Errorf("pull %d brings %d entries, %v", i, len(entries), ok)
				}
				return entries, digest, nil
			})
			synctest.Wait()
		}
		if len(p.store.Digest()) != 4*recentDigests+2 {
			t.Errorf("the store has %d entries", len(p.store.Digest()))
		}
	})
}

// A member announces a change, and restarts without it before it is asked. The store must not tell
// other members that it includes the change: they would never send it.
func TestAChangeThatOneMemberHasLostComesFromAnother(t *testing.T) {
	play(t, func(t *testing.T, p *pulling) {
		complete := storeWith(t, "writer", "first", "second")
		restarted := storeWith(t, "writer", "first")
		p.join("restarted", complete.Summary(), from(restarted))
		p.join("complete", complete.Summary(), func(context.Context) ([]Entry, uint64, error) {
			latest, _ := complete.Latest(append(p.store.Included(), p.store.Summary().Digest))
			entries, digest, _ := complete.Since(latest)
			return entries, digest, nil
		})
		if p.store.Summary() != complete.Summary() {
			t.Errorf("the store has %+v, want %+v", p.store.Summary(), complete.Summary())
		}
	})
}
