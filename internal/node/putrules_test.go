package node

import (
	"bytes"
	"fmt"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
)

// putRules writes the regions, tiers, accounts, clients and domains of set that differ from the active rules, as the admin API
// would. The node's configured rules stay as they are.
func putRules(n *Node, set *rules.Set) error {
	_, err := n.CommitRules(nil, func() error {
		for _, kind := range []rules.EntityKind{rules.RegionsEntity, rules.TierEntity, rules.AccountEntity, rules.ClientEntity, rules.DomainEntity} {
			for name, body := range set.Entities() {
				if name.Kind == rules.ClientEntity {
					name = n.Rules().EntryOf(name.Name) // it may have a hidden name
				}
				active, _ := n.Rules().Entity(name)
				if name.Kind != kind || bytes.Equal(active, body) {
					continue
				}
				if _, _, err := n.rules.Put(name, body, live.Precondition{}); err != nil {
					return fmt.Errorf("%s: %w", name, err)
				}
			}
		}
		return nil
	})
	return err
}
