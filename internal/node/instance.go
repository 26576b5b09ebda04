package node

import "context"

// An Instance has the settings that only limiter.Open makes. They travel in the context of Start, because a field of
// ringlimit.Config would offer them to every program.
type Instance struct {
	// IfPortsTaken says what the node does if it cannot have its peer port or its gossip port.
	IfPortsTaken PortFallback
}

// A PortFallback is what a node does if its ports are taken.
type PortFallback int

const (
	Fail               PortFallback = iota // Start returns the error
	ForwardOnFreePorts                     // the node joins the process that has the ports, and only forwards
	OwnOnFreePorts                         // the same, but the node owns counters
)

type instanceKey struct{}

// AsInstance returns a context with which Start starts the node of a service's instance.
func AsInstance(ctx context.Context, instance Instance) context.Context {
	return context.WithValue(ctx, instanceKey{}, &instance)
}

// instanceOf returns the settings of AsInstance, or nil.
func instanceOf(ctx context.Context) *Instance {
	instance, _ := ctx.Value(instanceKey{}).(*Instance)
	return instance
}
