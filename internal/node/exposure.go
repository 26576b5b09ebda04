package node

import (
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
)

// exposureWarning returns a warning if a node has no secret, and other machines either can reach its ports or would
// have to. Otherwise it returns "".
func (n *Node) exposureWarning() string {
	if n.cfg.confined {
		return "this node has no secret, so it listens only on 127.0.0.1 and cannot share limits with other machines; give all nodes the same secret (RINGLIMIT_SECRET, secret_file or Config.Secret)"
	}
	if n.cfg.NoPorts || n.cfg.SecretOptional || len(n.cfg.Secrets) > 0 {
		return ""
	}
	var exposed []string
	peer, err := netip.ParseAddrPort(n.roster.ListenAddr().String())
	if err == nil && !peer.Addr().IsLoopback() {
		exposed = append(exposed, "peer "+peer.String())
	}
	gossip := n.roster.Gossip().ListenAddr()
	if !gossip.Addr().IsLoopback() {
		exposed = append(exposed, "gossip "+gossip.String())
	}
	if len(exposed) == 0 {
		return ""
	}
	return fmt.Sprintf("this node has no secret, so anyone who can reach its ports (%s) can read client keys and change counters and rules; give all nodes the same secret (Config.Secret)",
		strings.Join(exposed, ", "))
}

func (n *Node) logExposure() {
	if warning := n.exposureWarning(); warning != "" {
		n.cfg.warnLoudly(warning)
	}
}

// warnLoudly uses the program's default logger if the node has none, because nothing else would tell the developer.
func (c *Config) warnLoudly(warning string, args ...any) {
	logger := c.Logger
	if logger.Handler() == slog.DiscardHandler {
		logger = slog.Default()
	}
	logger.Warn("ringlimit: "+warning, args...)
}
