package sharers

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// A sight is what a node knows of the others.
type sight struct {
	members, expected int
	inSplitWait       bool
}

type fakeNode struct {
	sight   atomic.Pointer[sight]
	sharers atomic.Int64
}

func (n *fakeNode) Members() (int, bool) { return n.sight.Load().members, n.sight.Load().inSplitWait }
func (n *fakeNode) Expected() int        { return n.sight.Load().expected }
func (n *fakeNode) SetSharers(count int) { n.sharers.Store(int64(count)) }

func TestATrackerKeepsItsNodeInformed(t *testing.T) {
	for name, test := range map[string]struct {
		next          sight // after 3 members
		atOnce, later int
	}{
		"a member joins":        {sight{members: 4}, 4, 4},
		"a member leaves":       {sight{members: 2}, 3, 2},
		"a split wait":          {sight{members: 1, inSplitWait: true}, 3, 3},
		"more nodes may exist":  {sight{members: 2, expected: 5}, 5, 5},
		"all nodes are present": {sight{members: 3, expected: 2}, 3, 3},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				node := new(fakeNode)
				tracker := NewTracker(node, func() int64 { return time.Now().UnixNano() })
				expect := func(want int) {
					t.Helper()
					if told, counted := int(node.sharers.Load()), tracker.Count(); told != want || counted != want {
						t.Errorf("the node was told %d and Count is %d, want %d", told, counted, want)
					}
				}
				node.sight.Store(&sight{members: 3})
				tracker.Update()
				node.sight.Store(&test.next)
				tracker.Update()
				expect(test.atOnce)
				time.Sleep(Reserved)
				synctest.Wait()
				expect(test.later)
			})
		})
	}
}
