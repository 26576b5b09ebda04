package node

import (
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/hiding"
)

// newHiding returns the policy for the keys that the rules name.
func (n *Node) newHiding() *hiding.Policy {
	policy := hiding.NewPolicy(n.cfg.Names != rules.PlainNames)
	if n.cfg.KeysAreCredentials() {
		policy.ExpectCredentials()
	}
	return policy
}

// hidesConfiguredKeys reports whether the keys in the configured rules may be credentials, now or after a reload.
func (c *Config) hidesConfiguredKeys() bool {
	return c.Identity == nil || (*gate.Identity)(c.Identity).HasCredentialKeys()
}

// ExpectCredentials makes the node hide the keys that commands name, because the program counts by a credential.
func (n *Node) ExpectCredentials() {
	if !n.hiding.Hides() {
		n.hiding.ExpectCredentials()
		n.history.HideKeys()
	}
}

// fullSize returns how many members the settings lead one to expect.
func (c *Config) fullSize() int {
	if c.Expect != 0 || c.elastic() {
		return c.Expect
	}
	return len(c.Join)
}

// mayBePart reports whether a cluster that the node begins may be joined by the nodes of an older cluster. That happens
// to an elastic cluster, and to a node that the others join, and that forgets them when it restarts.
func (c *Config) mayBePart() bool {
	if len(c.Join) > 0 {
		return c.elastic()
	}
	return c.DataDir == "" && len(c.Secrets) > 0 && !c.NoPorts
}
