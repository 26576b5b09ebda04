package node

import (
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// KeysAreCredentials reports whether the keys of clients may be credentials, because the identity reads them from a
// header such as X-API-Key. A program that has all its limits in code does not use the default identity.
func (c *Config) KeysAreCredentials() bool {
	identity := (*gate.Identity)(c.Identity)
	if identity != nil && identity.KeysGiven {
		return identity.HasCredentialKeys()
	}
	return !c.LimitsInCode || hasEntities(c.Rules)
}

func hasEntities(set *rules.Set) bool { return set != nil && (!set.Empty() || set.HasLists()) }
