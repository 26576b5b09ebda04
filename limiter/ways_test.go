package limiter

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/remote"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

// A timedChecker is a checker whose time a test controls.
type timedChecker interface {
	backend.Complete
	Now() time.Time
	Advance(time.Duration)
}

// A checkerMaker returns a checker without any usage. The rules may be nil.
type checkerMaker func(*rules.Set) timedChecker

// inEachWay runs a test in virtual time: with ringlimittest, with an embedded node, and as with RINGLIMIT_SERVERS. Unlike
// onEachChecker, it suits a test that needs several checkers, or gives its Limiter defaults.
func inEachWay(t *testing.T, test func(t *testing.T, newChecker checkerMaker)) {
	run := func(name string, newChecker func(*testing.T, *rules.Set) timedChecker) {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				test(t, func(set *rules.Set) timedChecker { return newChecker(t, set) })
			})
		})
	}
	run("ringlimittest", func(_ *testing.T, set *rules.Set) timedChecker { return ringlimittest.New(set) })
	run("node", func(t *testing.T, set *rules.Set) timedChecker { return timedNode{Node: nodeWith(t, set)} })
	run("servers", func(t *testing.T, set *rules.Set) timedChecker {
		return timedServers{Checker: connectedServers(t, set)}
	})
}

// connectedServers needs virtual time. Its first call takes no time to connect.
func connectedServers(t *testing.T, set *rules.Set) *remote.Checker {
	servers := serversWith(t, nodeWith(t, set))
	synctest.Wait()
	return servers
}

// These types embed the concrete checkers, so that a middleware finds their optional methods.
type (
	timedNode struct {
		*node.Node
		bubbleClock
	}
	timedServers struct {
		*remote.Checker
		bubbleClock
	}
)

type bubbleClock struct{}

func (bubbleClock) Now() time.Time { return time.Now() }

func (bubbleClock) Advance(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}
