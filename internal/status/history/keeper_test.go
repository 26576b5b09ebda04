package history

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/membership"
)

func TestOnlyANewMemberEndsThePauseBetweenRounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var boot, exchanges atomic.Int64
		log := NewLog(false)
		keeper := NewKeeper(KeeperConfig{
			Log: log,
			Others: func() []membership.Member {
				var other membership.Member
				other.ID = "b"
				other.Boot = membership.BootID(boot.Load())
				return []membership.Member{other}
			},
			Exchange: func(context.Context, membership.Member, []Item) ([]Item, error) {
				exchanges.Add(1)
				return nil, nil
			},
			Logger: slog.New(slog.DiscardHandler),
		})
		go keeper.Run(t.Context())
		wantExchanges := func(when string, want int64) {
			t.Helper()
			synctest.Wait()
			if got := exchanges.Swap(0); got != want {
				t.Errorf("%s, there were %d exchanges, want %d", when, got, want)
			}
		}

		for i := range 100 {
			log.Add(itemAt(i+1, "fail2ban", Ban))
			keeper.MembersChanged() // a member announces the new rules
			time.Sleep(roundPause / 200)
		}
		wantExchanges("during a stream of bans", 1)

		boot.Add(1)
		keeper.MembersChanged()
		wantExchanges("after a member's restart", 1)

		time.Sleep(time.Hour)
		wantExchanges("in an idle hour", 0)
	})
}
