package region

import (
	"context"
	"sync"

	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/internal/lease/leaserpc"
	"github.com/ringlimit/ringlimit/membership"
)

// Owners passes the requests of other regions on to the owners in this cluster. It is safe for concurrent use.
type Owners struct {
	Self   func() membership.NodeID
	Locate func(counter []byte) (partition int, owner membership.NodeID, ok bool)
	Local  leaserpc.Lend // lends from this node's counters
	Remote func(context.Context, membership.NodeID, []borrow.Request) ([]*borrow.Reply, error)

	overdue overdueOwners
}

// Lend asks the owner of each counter. A reply is nil if the owner cannot be asked. The borrower then asks again.
func (o *Owners) Lend(ctx context.Context, requests []borrow.Request) []*borrow.Reply {
	byOwner := map[membership.NodeID][]int{}
	for i := range requests {
		if _, id, ok := o.Locate(requests[i].Counter); ok {
			byOwner[id] = append(byOwner[id], i)
		}
	}
	replies := make([]*borrow.Reply, len(requests))
	var asking sync.WaitGroup
	for id, indexes := range byOwner {
		asking.Go(func() {
			theirs := each.Map(indexes, func(i int) borrow.Request { return requests[i] })
			for k, reply := range o.lendAt(ctx, id, theirs) {
				replies[indexes[k]] = reply
			}
		})
	}
	asking.Wait()
	return replies
}

func (o *Owners) lendAt(ctx context.Context, id membership.NodeID, requests []borrow.Request) []*borrow.Reply {
	if id == o.Self() {
		return o.Local(ctx, requests)
	}
	replies, _ := o.Borrow(ctx, id, requests)
	return replies
}

// Borrow calls Remote, but waits only briefly for an owner that is overdue.
func (o *Owners) Borrow(ctx context.Context, id membership.NodeID, requests []borrow.Request) (replies []*borrow.Reply, err error) {
	o.overdue.ask(ctx, id, func(ctx context.Context) error {
		replies, err = o.Remote(ctx, id, requests)
		return err
	})
	return replies, err
}
