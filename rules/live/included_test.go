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
				if !ok || len(entries) != 1 {
					t.Errorf("pull %d brings %d entries, %v", i, len(entries), ok)
				}
				return entries, digest, nil
			})
			synctest.Wait()
		}
		if len(p.store.Digest()) != 4*recentDigests {
			t.Errorf("the store has %d entries", len(p.store.Digest()))
		}
	})
}
