package node

import (
	"github.com/ringlimit/ringlimit/internal/customer/hiding"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/rules"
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

// countsCredentials reports whether a key of which nothing else is known may be a credential.
func (n *Node) countsCredentials() bool { return n.cfg.KeysAreCredentials() || n.SawCredential() }

// hidesKey reports whether this node has a counter, or its replica, under a name that does not show the key.
func (n *Node) hidesKey(counter []byte) bool {
	id, partition := n.cluster.Locate(counter)
	return n.table.HidesKey(partition, id)
}
