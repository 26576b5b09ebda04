package node

import (
	"fmt"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
)

// mostNamedClients is how many clients the status names for one rule.
const mostNamedClients = 3

// nameClients says for each of the clients' own rules whose it is. It hides the same names as the lists of
// refused clients.
func (n *Node) nameClients(listed []status.Rule) {
	set := n.Rules()
	for i := range listed {
		name, own := strings.CutPrefix(listed[i].Rule, "/")
		if !own {
			continue
		}
		ids, count := set.ClientsWithRule(name, mostNamedClients)
		for k, id := range ids {
			ids[k] = n.hiding.Logged(id)
			if n.cfg.Names != rules.HashedNames && !strings.HasPrefix(ids[k], rules.HashedPrefix) {
				ids[k] = n.showValue(id)
			}
		}
		listed[i].Clients = strings.Join(ids, ", ")
		if count > len(ids) {
			listed[i].Clients = fmt.Sprintf("%d clients", count)
		}
	}
}
