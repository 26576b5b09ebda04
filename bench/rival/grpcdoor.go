package rival

import (
	"context"
	"fmt"

	pb "github.com/ringlimit/ringlimit/api/ringlimit/v1"
)

// grpcService is three real nodes asked by unary gRPC; callers take them in turn.
type grpcService struct {
	fleet Fleet
	doors []grpcDoor
}

func (g *grpcService) Start(ctx context.Context, env *Env) (err error) {
	if err := g.fleet.Start(ctx, env, nodes); err != nil {
		return err
	}
	g.doors, err = dialDoors(g.fleet.GRPC())
	return err
}

func (f *Fleet) GRPC() (addresses []string) {
	for _, n := range f.nodes {
		addresses = append(addresses, n.GRPC)
	}
	return addresses
}

func (g *grpcService) Caller(i int) Ask { return inTurn(g.doors, i) }

func (g *grpcService) Stop() { closeAll(g.doors) }

func expectSource(v *pb.Verdict) error {
	if v.Source != pb.Source_SOURCE_OWNER {
		return fmt.Errorf("the verdict is by %v, not by an owner", v.Source)
	}
	return nil
}
