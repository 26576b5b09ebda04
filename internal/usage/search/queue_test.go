package search

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/membership"
)

// A slowCluster takes a second for each search.
type slowCluster struct {
	*testCluster
	started atomic.Int32
}

func (c *slowCluster) Search(ctx context.Context, member membership.NodeID, q *Query) (Answer, error) {
	c.started.Add(1)
	time.Sleep(time.Second)
	return c.testCluster.Search(ctx, member, q)
}

func TestSearchesWaitForTheirTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &slowCluster{testCluster: newTestCluster(t, 1)}
		queue := NewQueue()
		q := &Query{Clients: []string{"ann"}}
		errs := make(chan error)
		for range maxRunning + 1 {
			go func() {
				_, err := queue.Run(t.Context(), c, q)
				errs <- err
			}()
		}
		synctest.Wait()
		impatient, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if _, err := queue.Run(impatient, c, q); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a search without a turn returns %v", err)
		}
		if n := c.started.Load(); n != maxRunning {
			t.Errorf("%d searches run at once", n)
		}
		for range maxRunning + 1 {
			if err := <-errs; err != nil {
				t.Error(err)
			}
		}
	})
}
