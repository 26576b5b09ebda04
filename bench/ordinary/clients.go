package main

import (
	"context"
	"fmt"
	"math/rand/v2"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	pb "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/limit"
)

// startHTTP sends each check to a random node, as a load balancer would.
func startHTTP(ctx context.Context, s *side, w *workload) (err error) {
	if err := s.startNodes(ctx, w); err != nil {
		return err
	}
	s.addCallers(w, func() traffic.Checker { return httpChecker(s.connectToNodes(), checkRequest, readVerdict) })
	if w.kind == manyKeys {
		s.filler, err = s.newGoClient()
	}
	return err
}

// httpChecker sends each request on a random one of the connections.
func httpChecker(conns []*traffic.Conn, request func(key string) []byte, read func(traffic.Response) (traffic.Outcome, error)) traffic.Checker {
	return func(key string) (traffic.Outcome, error) {
		r, err := conns[rand.N(len(conns))].RoundTrip(request(key))
		if err != nil {
			return 0, err
		}
		return read(r)
	}
}

func (s *side) connectToNodes() (conns []*traffic.Conn) {
	for _, n := range s.nodes {
		conns = append(conns, s.newConn(n.HTTP))
	}
	return conns
}

func checkRequest(key string) []byte { return postRequest("/v1/check", `{"key":"`+key+`"}`) }

func postRequest(path, body string) []byte {
	const format = "POST %s HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s"
	return fmt.Appendf(nil, format, path, len(body), body)
}

// readVerdict searches the body, which is much cheaper than decoding it.
func readVerdict(r traffic.Response) (traffic.Outcome, error) {
	switch {
	case r.Has(`"source":"fallback"`):
		return traffic.FellBack, nil
	case r.Has(`"allowed":false`):
		return traffic.Denied, nil
	case r.Has(`"allowed":true`) && r.Has(`"source":"owner"`):
		return traffic.Allowed, nil
	}
	return 0, fmt.Errorf("unexpected answer with status %d: %.200s", r.Status, r.Body)
}

// startGoClient has all callers share one client, as its documentation recommends.
func startGoClient(ctx context.Context, s *side, w *workload) error {
	if err := s.startNodes(ctx, w); err != nil {
		return err
	}
	check, err := s.newGoClient()
	s.addCallers(w, func() traffic.Checker { return check })
	return err
}

func (s *side) newGoClient() (traffic.Checker, error) {
	var config client.Config
	for _, n := range s.nodes {
		config.Addresses = append(config.Addresses, n.GRPC)
	}
	c, err := client.New(config)
	if err != nil {
		return nil, err
	}
	s.cleanups = append(s.cleanups, c.Close)
	return func(key string) (traffic.Outcome, error) {
		return traffic.OutcomeOf(c.Check(context.Background(), limit.Request{Key: key}))
	}, nil
}

// startUnaryGRPC has all callers share one connection to each node, and sends each check to a random node.
func startUnaryGRPC(ctx context.Context, s *side, w *workload) error {
	if err := s.startNodes(ctx, w); err != nil {
		return err
	}
	var nodes []pb.RateLimiterClient
	for _, n := range s.nodes {
		conn, err := grpc.NewClient(n.GRPC, grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			return err
		}
		s.cleanups = append(s.cleanups, func() { _ = conn.Close() })
		nodes = append(nodes, pb.NewRateLimiterClient(conn))
	}
	check := func(key string) (traffic.Outcome, error) {
		ctx, cancel := context.WithTimeout(ctx, traffic.CallTimeout)
		defer cancel()
		v, err := nodes[rand.N(len(nodes))].Check(ctx, &pb.CheckRequest{Key: key})
		switch {
		case err != nil:
			return 0, err
		case v.GetSource() == pb.Source_SOURCE_FALLBACK:
			return traffic.FellBack, nil
		case !v.GetAllowed():
			return traffic.Denied, nil
		case v.GetSource() != pb.Source_SOURCE_OWNER:
			return 0, fmt.Errorf("unexpected answer: %v", v)
		}
		return traffic.Allowed, nil
	}
	s.addCallers(w, func() traffic.Checker { return check })
	return nil
}
