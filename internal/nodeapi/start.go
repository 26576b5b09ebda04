package nodeapi

import (
	"context"
	"errors"

	"github.com/ringlimit/ringlimit/internal/base/logqueue"
	"github.com/ringlimit/ringlimit/internal/node"
)

// Start starts a node. It opens the listeners, joins the cluster, takes over the counters that the
// node now owns, and returns once the node is serving.
//
// If that takes longer than cfg.JoinTimeout, for example because there are too few other nodes to form
// a cluster, Start returns and the node keeps trying. Until the node is serving, on_failure decides the
// checks that no other node answers; see [Node.Serving].
//
// If cfg is invalid, the error contains a *[ConfigError] for each invalid field.
func Start(ctx context.Context, cfg Config) (*Node, error) {
	cfg, err := cfg.valid()
	if err != nil {
		return nil, err
	}
	defer logqueue.Flush(cfg.Logger)
	if warnings := cfg.warnings(); warnings != nil {
		cfg.Logger.Warn("some settings are valid but probably a mistake", "problem", warnings)
	}
	n, err := node.Start(ctx, cfg.internal())
	if refused, ok := errors.AsType[*node.StartError](err); ok {
		return nil, (*ConfigError)(refused)
	}
	if err != nil {
		return nil, err
	}
	return &Node{node: n, log: cfg.Logger}, nil
}
