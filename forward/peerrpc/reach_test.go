package peerrpc

import (
	"context"
	"errors"
	"fmt"
	"net"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
)

func TestListOfAMember(t *testing.T) {
	long := bootstrap.List{Count: 1 << 40}
	for i := range 5000 {
		long.Members = append(long.Members, bootstrap.Member{ID: membership.NodeID(fmt.Sprintf("gateway-%04d", i)), Gossip: "10.0.0.1:7703"})
	}
	bubble.Test(t, func(t *testing.T) {
		var list atomic.Pointer[bootstrap.List]
		cfg := serverConfig("owner", holding(testPartitions))
		cfg.List = func() bootstrap.List { return *list.Load() }
		p := newPairWith(t, cfg)
		for _, want := range []bootstrap.List{
			{}, {Count: 3, Members: []bootstrap.Member{{ID: "a\x00\u00fc", Gossip: "[::1]:7703"}, {ID: "b"}}}, long,
		} {
			list.Store(&want)
			if got, err := p.pool.List(t.Context(), ownerMember); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("got %.200v, %v; want %.200v", got, err, want)
			}
		}
		list.Store(&bootstrap.List{Count: 1, Members: []bootstrap.Member{{ID: "b"}, {ID: "a"}}})
		if got, err := p.pool.List(t.Context(), ownerMember); err == nil || got.Count != 0 {
			t.Errorf("a list that no node makes: %v, %v", got, err)
		}
		stranger := poolConfig(p.net.dial)
		stranger.Token = shows("other")
		other := NewPool(stranger)
		defer other.Close()
		if _, err := other.List(t.Context(), ownerMember); status.Code(err) != codes.Unauthenticated {
			t.Errorf("a stranger: %v", err)
		}
		if _, err := p.pool.List(t.Context(), membership.Member{ID: "gone", Boot: 1, Peer: "gone:1"}); status.Code(err) != codes.Unavailable {
			t.Errorf("of a node that is gone: %v", err)
		}
	})
}

func TestListsThatMakeNoSense(t *testing.T) {
	for _, r := range []*peerpb.ListResponse{
		{Count: 1, Nodes: [][]byte{[]byte("a")}},
		{Nodes: [][]byte{[]byte("a")}, Gossip: [][]byte{nil}},
		{Count: 1, Nodes: [][]byte{nil}, Gossip: [][]byte{nil}},
		{Count: 1 << 63},
	} {
		if l, err := readList(r); err == nil || l.Count != 0 {
			t.Errorf("%v: %v, %v", r, l, err)
		}
	}
}

// reaching is a caller that listens at caller:1, and a member that it asks to connect.
type reaching struct {
	net    *network
	caller *Pool
	member *Pool
	dials  atomic.Pointer[[]string] // of the member
}

func newReaching(t *testing.T) *reaching {
	r := &reaching{net: newNetwork()}
	r.dials.Store(new([]string))
	r.caller = newPool(t, r.net.dial)
	cfg := poolConfig(func(ctx context.Context, addr string) (net.Conn, error) {
		dials := append(*r.dials.Load(), addr)
		r.dials.Store(&dials)
		if addr == "silent:1" {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return r.net.dial(ctx, addr)
	})
	cfg.Self = "owner"
	r.member = NewPool(cfg)
	t.Cleanup(func() { r.member.Close() })
	member := serverConfig("owner", holding(testPartitions))
	member.Reach = r.member.Connect
	serve(t, member, r.net.listen("owner:1"))
	for _, addr := range []string{"127.0.0.1:1", "0.0.0.0:1", "[::]:1"} {
		serve(t, member, r.net.listen(addr)) // as the member's machine has it
	}
	serve(t, serverConfig("caller", holding(testPartitions)), r.net.listen("caller:1"))
	return r
}

// announce has the member hear by gossip of this run of the caller, at this address.
func (r *reaching) announce(boot membership.BootID, addr string) {
	r.member.SetMembers([]membership.Member{{ID: "caller", Boot: boot, Peer: addr}})
}

func TestReach(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newReaching(t)
		ask := func() error { return r.caller.Reach(t.Context(), ownerMember) }
		if err := ask(); status.Code(err) != codes.Unavailable || errors.Is(err, ErrUnreached) {
			t.Errorf("before gossip has told of the caller: %v", err)
		}
		r.announce(6, "caller:1")
		if err := ask(); status.Code(err) != codes.Unavailable {
			t.Errorf("when gossip has told of an earlier run: %v", err)
		}
		if dials := *r.dials.Load(); len(dials) != 0 {
			t.Errorf("the member has dialled %v", dials)
		}
		for addr, want := range map[string]string{
			"caller:1": "", "gone:1": "owner cannot reach this node: gone:1: connection refused",
			"silent:1":    "owner cannot reach this node: silent:1: no answer",
			"127.0.0.1:1": "owner cannot reach this node: 127.0.0.1:1 is not reachable from other machines",
			"0.0.0.0:1":   "owner cannot reach this node: 0.0.0.0:1 is not reachable from other machines",
			"[::]:1":      "owner cannot reach this node: [::]:1 is not reachable from other machines",
			"owner:1":     `owner cannot reach this node: owner:1: ringlimit-node: the call is for "caller", but this address now belongs to "owner"`,
		} {
			r.announce(7, addr)
			synctest.Wait() // for a dial of the previous address that is still under way
			r.dials.Store(new([]string))
			start, err := time.Now(), ask()
			if want == "" && err != nil || want != "" && (!errors.Is(err, ErrUnreached) || err.Error() != want) {
				t.Errorf("announced %s: %v, want %q", addr, err, want)
			}
			if took := time.Since(start); took > connectTimeout {
				t.Errorf("announced %s: took %v", addr, took)
			}
			if dials := slices.Compact(*r.dials.Load()); !slices.Equal(dials, []string{addr}) {
				t.Errorf("announced %s: the member has dialled %v", addr, dials)
			}
		}
	})
}

// A caller that asks again gets no second connection at the same time.
func TestReachOneAtATime(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newReaching(t)
		r.announce(7, "silent:1")
		first := make(chan error)
		go func() { first <- r.caller.Reach(t.Context(), ownerMember) }()
		synctest.Wait()
		if err := r.caller.Reach(t.Context(), ownerMember); status.Code(err) != codes.ResourceExhausted || errors.Is(err, ErrUnreached) {
			t.Errorf("the second: %v", err)
		}
		if dials := *r.dials.Load(); len(dials) != 1 {
			t.Errorf("the member has dialled %v", dials)
		}
		if err := <-first; !errors.Is(err, ErrUnreached) || !strings.Contains(err.Error(), "silent:1") {
			t.Errorf("the first: %v", err)
		}
		r.announce(7, "caller:1")
		if err := r.caller.Reach(t.Context(), ownerMember); err != nil {
			t.Errorf("a later one: %v", err)
		}
	})
}

// Whatever keeps a member from answering, the question ends, at the latest with the caller's deadline,
// and is not taken for the word that nobody reaches this node.
func TestQuestionsToAMemberThatIsOutOfReach(t *testing.T) {
	for name, dial := range map[string]func(context.Context) (net.Conn, error){
		"no process": func(context.Context) (net.Conn, error) { return nil, syscall.ECONNREFUSED },
		"a firewall": func(ctx context.Context) (net.Conn, error) { <-ctx.Done(); return nil, ctx.Err() },
		"a process that stands still": func(context.Context) (net.Conn, error) {
			near, _ := net.Pipe()
			return near, nil
		},
	} {
		for _, patience := range []time.Duration{100 * time.Millisecond, time.Minute} {
			t.Run(fmt.Sprint(name, " ", patience), func(t *testing.T) {
				bubble.Test(t, func(t *testing.T) {
					pool := newPool(t, func(ctx context.Context, _ string) (net.Conn, error) { return dial(ctx) })
					for what, ask := range map[string]func(context.Context) error{
						"List":  func(ctx context.Context) error { _, err := pool.List(ctx, ownerMember); return err },
						"Reach": func(ctx context.Context) error { return pool.Reach(ctx, ownerMember) },
					} {
						ctx, cancel := context.WithTimeout(t.Context(), patience)
						start, err := time.Now(), ask(ctx)
						cancel()
						if took := time.Since(start); err == nil || errors.Is(err, ErrUnreached) || took > min(patience, 2*connectTimeout) {
							t.Errorf("%s: %v after %v", what, err, took)
						}
					}
				})
			})
		}
	}
}

// All nodes of a large cluster that starts ask the same member at once, and each is answered soon.
func TestAMemberThatManyAsk(t *testing.T) {
	longtest.Skip(t)
	bubble.Test(t, func(t *testing.T) {
		const callers = 100
		n := newNetwork()
		cfg := poolConfig(n.dial)
		cfg.Self = "owner"
		member := NewPool(cfg)
		defer member.Close()
		server := serverConfig("owner", holding(testPartitions))
		server.List = func() bootstrap.List { return bootstrap.List{Count: 3} }
		server.Reach = member.Connect
		serve(t, server, n.listen("owner:1"))
		var pools []*Pool
		var members []membership.Member
		for i := range callers {
			m := membership.Member{ID: membership.NodeID(fmt.Sprintf("n%d", i)), Boot: 7, Peer: fmt.Sprintf("n%d:1", i)}
			cfg := poolConfig(n.dial)
			cfg.Self = m.ID
			pools, members = append(pools, NewPool(cfg)), append(members, m)
			defer pools[i].Close()
			serve(t, serverConfig(m.ID, holding(1)), n.listen(m.Peer))
		}
		member.SetMembers(members)
		start := time.Now()
		var asking sync.WaitGroup
		for i, p := range pools {
			asking.Go(func() {
				if l, err := p.List(t.Context(), ownerMember); err != nil || l.Count != 3 {
					t.Errorf("n%d: List: %v, %v", i, l, err)
				}
				if err := p.Reach(t.Context(), ownerMember); err != nil {
					t.Errorf("n%d: Reach: %v", i, err)
				}
			})
		}
		asking.Wait()
		if took := time.Since(start); took > connectTimeout {
			t.Errorf("took %v", took)
		}
	})
}
