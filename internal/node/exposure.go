package node

import (
	"context"
	"errors"
	"log/slog"

	"github.com/ringlimit/ringlimit/internal/node/validate"
	"github.com/ringlimit/ringlimit/internal/transport/ownaddress"
)

// A node without a secret trusts any peer that can connect, so it must not talk to other hosts.

// validExposure refuses ports that other machines can reach, if the node has no secret.
func (c *Config) validExposure(check validate.Checker) error {
	if c.NoPorts || len(c.secrets()) > 0 {
		return nil
	}
	return errors.Join(
		wrongIf("peer", check.PortWithoutSecret(c.Peer)),
		wrongIf("gossip", check.PortWithoutSecret(c.Gossip)),
	)
}

// joinNeedsSecret reports whether the node has no secret, although Join may lead to other machines. Such a node must not
// serve, because each machine would allow the whole of every limit.
func (c *Config) joinNeedsSecret(ctx context.Context) bool {
	if len(c.Secrets) > 0 || len(c.Join) == 0 {
		return false
	}
	c.setLookupDefaults()
	return !ownaddress.Resolve(ctx, c.Join, c.Lookup).OnLoopback()
}

// warnLoudly uses the program's default logger if the node has none, because nothing else would tell the developer.
func (c *Config) warnLoudly(warning string, args ...any) {
	logger := c.Logger
	if logger.Handler() == slog.DiscardHandler {
		logger = slog.Default()
	}
	logger.Warn("ringlimit: "+warning, args...)
}
