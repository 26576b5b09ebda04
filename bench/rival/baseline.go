package rival

import (
	"context"
	"io"
	"strconv"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/grpc"

	pb "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	"github.com/ringlimit/ringlimit/bench/baseline"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// hop is a number of owners behind a wire and nothing else. A key's hash says which of them to ask.
type hop int

// start starts the owners, a kind of server, and returns their addresses.
func (h hop) start(ctx context.Context, env *Env, kind string) (addresses []string, err error) {
	for range h {
		address, err := env.serve(ctx, kind)
		if err != nil {
			return nil, err
		}
		addresses = append(addresses, address)
	}
	return addresses, nil
}

func (h hop) ownerOf(key string) uint64 { return xxhash.Sum64String(key) % uint64(h) }

func closeAll[C io.Closer](closers []C) {
	for _, c := range closers {
		_ = c.Close()
	}
}

// tcp is owners behind bare TCP, with the batching of ringlimit.
type tcp struct {
	hop
	clients []*baseline.Client
}

func (t *tcp) Start(ctx context.Context, env *Env) error {
	addresses, err := t.start(ctx, env, "tcp")
	if err != nil {
		return err
	}
	for _, a := range addresses {
		c, err := baseline.DialTCP(a)
		if err != nil {
			return err
		}
		t.clients = append(t.clients, c)
	}
	return nil
}

func (t *tcp) Caller(int) Ask {
	return func(_ context.Context, key string) (bool, error) {
		v, err := t.clients[t.ownerOf(key)].Check(key)
		return v.Allowed, err
	}
}

func (t *tcp) Stop() { closeAll(t.clients) }

// unary is the same behind plain grpc-go.
type unary struct {
	hop
	clients []*baseline.Unary
}

func (u *unary) Start(ctx context.Context, env *Env) error {
	addresses, err := u.start(ctx, env, "unary")
	if err != nil {
		return err
	}
	for _, a := range addresses {
		c, err := baseline.DialUnary(a)
		if err != nil {
			return err
		}
		u.clients = append(u.clients, c)
	}
	return nil
}

func (u *unary) Caller(int) Ask {
	return func(ctx context.Context, key string) (bool, error) {
		v, err := u.clients[u.ownerOf(key)].Check(ctx, key)
		return v.Allowed, err
	}
}

func (u *unary) Stop() { closeAll(u.clients) }

// mesh is three processes that do all by unary calls, and a client with a connection
// to each; callers take them in turn.
type mesh struct{ doors []grpcDoor }

const nodes = 3

func (m *mesh) Start(ctx context.Context, env *Env) error {
	addresses, err := launch.FreeAddresses(nodes)
	if err != nil {
		return err
	}
	for i := range addresses {
		if _, err := env.serve(ctx, "mesh", append([]string{strconv.Itoa(i)}, addresses...)...); err != nil {
			return err
		}
	}
	m.doors, err = dialDoors(addresses)
	return err
}

func (m *mesh) Caller(i int) Ask { return inTurn(m.doors, i) }

func (m *mesh) Stop() { closeAll(m.doors) }

// grpcDoor is a client of ringlimit's public gRPC service.
type grpcDoor struct {
	*grpc.ClientConn
	pb.RateLimiterClient
}

func dialDoors(addresses []string) ([]grpcDoor, error) {
	var doors []grpcDoor
	for _, a := range addresses {
		conn, err := baseline.Dial(a)
		if err != nil {
			return nil, err
		}
		doors = append(doors, grpcDoor{conn, pb.NewRateLimiterClient(conn)})
	}
	return doors, nil
}

// inTurn asks one door after the other.
func inTurn(doors []grpcDoor, next int) Ask {
	return func(ctx context.Context, key string) (bool, error) {
		next++
		v, err := doors[next%len(doors)].Check(ctx, &pb.CheckRequest{Key: key})
		if err != nil {
			return false, err
		}
		return v.Allowed, expectSource(v)
	}
}
