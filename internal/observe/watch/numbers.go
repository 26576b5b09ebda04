package watch

import (
	"cmp"
	"maps"
	"math/bits"
	"slices"
	"strings"
	"sync"

	"github.com/cespare/xxhash/v2"

	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// A check does not say whether its numbers are the limit's own, or those of its client's plan. So the numbers that most
// clients have count as the limit's own. Counting checks instead would let one busy client decide.

// mostNumbers is how many different numbers are kept for one limit.
const mostNumbers = 8

// UsedNumbers are numbers with which a limit in code was checked in the last status.Window.
type UsedNumbers struct {
	status.Numbers
	// Clients has a bit set for each client, chosen by the hash of its key. That is enough to tell a few from many.
	Clients uint64 `json:"clients"`

	idleSteps int
}

// numbersInCode keeps the numbers of the limits in code, by name. The zero value is ready to use.
type numbersInCode struct {
	mu     sync.Mutex
	byName map[string]*[]UsedNumbers
}

// NoteLimitInCode takes a sample of the checks that bring their own limit.
func (r *Recorder) NoteLimitInCode(l *limit.CallerLimit, key string) {
	if l.Shadow || l.Limit >= limit.MaxLimit { // a store with such a limit only counts, and its library decides
		return
	}
	numbers := status.Numbers{Limit: l.Limit}
	if l.Burst != l.Limit {
		numbers.Burst = l.Burst
	}
	r.numbers.note(l.Name, UsedNumbers{Numbers: numbers, Clients: 1 << (xxhash.Sum64String(key) % 64)})
}

func (n *numbersInCode) note(name string, used UsedNumbers) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.byName == nil {
		n.byName = map[string]*[]UsedNumbers{}
	}
	if n.byName[name] == nil && len(n.byName) < mostRules {
		n.byName[strings.Clone(name)] = new([]UsedNumbers) // the name may be part of a large message
	}
	known := n.byName[name]
	if known == nil {
		return
	}
	*known = withNumbers(*known, used)
	if len(*known) > mostNumbers {
		slices.SortFunc((*known)[:mostNumbers], mostClients) // the newest stays, or it could never gain clients
		*known = slices.Delete(*known, mostNumbers-1, mostNumbers)
	}
}

func withNumbers(all []UsedNumbers, used UsedNumbers) []UsedNumbers {
	i := slices.IndexFunc(all, func(other UsedNumbers) bool { return other.Numbers == used.Numbers })
	if i < 0 {
		return append(all, used)
	}
	used.Clients |= all[i].Clients
	all[i] = used
	return all
}

func (n *numbersInCode) advance() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, known := range n.byName {
		for i := range *known {
			(*known)[i].idleSteps++
		}
		*known = slices.DeleteFunc(*known, func(used UsedNumbers) bool { return used.idleSteps > steps })
	}
	maps.DeleteFunc(n.byName, func(_ string, known *[]UsedNumbers) bool { return len(*known) == 0 })
}

func (n *numbersInCode) report() map[string][]UsedNumbers {
	n.mu.Lock()
	defer n.mu.Unlock()
	all := map[string][]UsedNumbers{}
	for name, known := range n.byName {
		all[name] = slices.Clone(*known)
	}
	return all
}

// mostCommon returns the numbers that most clients have, according to all nodes.
func mostCommon(reported []UsedNumbers) status.Numbers {
	var merged []UsedNumbers
	for _, used := range reported {
		merged = withNumbers(merged, used)
	}
	return slices.MinFunc(merged, mostClients).Numbers
}

// mostClients puts the lower numbers first in a tie, because a client's own limit is usually the higher one.
func mostClients(a, b UsedNumbers) int {
	return cmp.Or(cmp.Compare(bits.OnesCount64(b.Clients), bits.OnesCount64(a.Clients)), cmp.Compare(a.Limit, b.Limit), cmp.Compare(a.Burst, b.Burst))
}
