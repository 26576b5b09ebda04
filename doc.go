// Package ringlimit is a distributed rate limiter that needs no shared store; to add limits to a Go program, start
// with package [github.com/ringlimit/ringlimit/limiter].
//
// This package has the node that limiter runs. Use it to configure a node and its rules in code:
//
//	set := rules.MustNew(rules.Tier("default", rules.PerMinute("all", 100))) // or rules.Parse of a file
//	node, err := ringlimit.Start(ctx, ringlimit.Config{Name: "gateway-1", Rules: set})
//	if err != nil {
//		return err
//	}
//	defer node.Leave(context.Background())
//	return http.ListenAndServe(":8080", node.Middleware(handler))
//
// Nodes that know each other's addresses ([Config].Join) form a cluster and divide the counters among
// themselves. Each counter has one owner. A node forwards each check to the owner of its counter, and
// the owner decides it exactly, in memory. A request is therefore charged to the same counter
// whichever node receives it.
//
// Related packages:
//
//   - front/httpfront has a middleware that you can configure with your own client
//     identification and denial responses.
//   - front/grpclimit has gRPC interceptors.
//   - admin serves the dashboard and the admin API.
//   - promlimit adds the metrics to a Prometheus registry.
//   - ringlimittest has a limiter for tests.
//
// See docs/reference/go.md for an example of each.
//
// The ringlimit command runs the same [Node]. The package has no global state, so one process can run
// several nodes. See docs/architecture.md for how a node works internally.
package ringlimit
