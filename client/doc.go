// Package client sends checks to a cluster of ringlimit nodes over gRPC. A [Client] is a front.Checker, so the
// HTTP middleware works with a remote cluster just as it does with an embedded node. See
// docs/reference/go-client.md for examples.
//
// A denial is a verdict, not an error. [Client.Wait] waits until a request is allowed.
//
// Any node answers for the whole cluster. The client keeps a connection open to each configured node, batches
// concurrent calls, and learns which node owns each key.
//
// # Failures
//
// A call is sent at most once. If a connection breaks, the calls in flight fail with [ErrLost], because
// they may have been counted. Calls that were not sent yet go to another node. A rolling restart fails no call.
//
// The client retries an unreachable node at least once a second. Until the first node has been reached, calls wait
// for a connection, up to their timeout. If all nodes are lost after that, calls fail immediately with [ErrUnavailable].
// But an address may belong to a load balancer, so when the last connected node shuts down, calls first wait about
// a second for another node to answer there.
//
// The client uses no node older than release 0.9.0. If it finds such a node and can reach no other, calls fail with
// a [NodeError] whose code is Unimplemented.
package client
