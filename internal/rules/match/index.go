package match

import (
	"hash/maphash"
	"iter"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/collections/cowmap"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// index answers questions about a Table that would otherwise need a visit to every client. It is
// updated with each entity that is added or removed.
type index struct {
	own    cowmap.Map[ruleKind, shared[algorithm.RuleID, *algorithm.Rule]]
	global shared[globalKey, *algorithm.Rule]
	terms  termIndex

	accountKeys accountKeys

	countingByAccount int // how many tiers and clients have a rule that counts by account

	sharedRules int                                              // how many rules have `counter`
	withRule    cowmap.Map[string, cowmap.Map[string, struct{}]] // ids of clients, by the names of their own rules

	globalDigest uint64 // see Table.GlobalDigest
}

// ruleKind is what metrics and the status tell apart among the clients' own rules.
type ruleKind struct {
	name                                               string
	shadow, perRequest, estimates, leases, denyMissing bool
}

func kindOf(r *algorithm.Rule, denyMissing bool) ruleKind {
	return ruleKind{r.Name, r.Shadow, r.PerRequest, r.Estimate > 0, r.LeaseTick() > 0, denyMissing}
}

// globalKey is a rule with scope: global, as another region names it.
type globalKey struct {
	tier, name string
	id         algorithm.RuleID
}

// count adds an entity, or removes it if change is -1.
func (x *index) count(edit *cowmap.Edit, name schema.EntityName, e entity, change int) {
	x.terms.count(edit, name, e, change)
	if e.hasAccount {
		setMember(edit, &x.accountKeys, groupOfAccount(e.account), name.Name, change > 0)
	}
	if e.countsByAccount() {
		x.countingByAccount += change
	}
	for shared, r := range e.sharedRules {
		x.sharedRules += change
		if r.Scope == limit.ScopeGlobal {
			use(&x.global, edit, globalKey{counter.SharedTier, shared.Name, r.ID()}, r, change)
		}
	}
	for r, denyMissing := range e.counting {
		if r.Scope == limit.ScopeGlobal {
			use(&x.global, edit, globalKey{r.Tier, r.Name, r.ID()}, r, change)
			x.globalDigest += uint64(change) * newGlobalLimit(name, r).Digest // the sum wraps around
		}
		if e.client {
			kind := kindOf(r, denyMissing)
			rules := x.own.Get(kind)
			use(&rules, edit, r.ID(), r, change)
			cowmap.PutIf(rules.Len() > 0, &x.own, edit, kind, rules)
			setMember(edit, &x.withRule, r.Name, name.Name, change > 0)
		}
	}
}

func setMember[G comparable](edit *cowmap.Edit, groups *cowmap.Map[G, cowmap.Map[string, struct{}]], group G, id string, isMember bool) {
	members := groups.Get(group)
	cowmap.PutIf(isMember, &members, edit, id, struct{}{})
	cowmap.PutIf(members.Len() > 0, groups, edit, group, members)
}

// Clients returns the number of clients in the tier.
func (s *Table) Clients(tier string) int { return s.dir.clients.table.InTier(tier) }

// ClientsOf yields the ids of the clients in the tier, in no particular order. It may visit every client.
func (s *Table) ClientsOf(tier string) iter.Seq[string] { return s.dir.clients.inTier(tier) }

// HasGlobalRules reports whether any rule has scope: global.
func (s *Table) HasGlobalRules() bool { return s.index.global.Len() > 0 }

// Size of the sample of the clients' own rules.
const (
	sampledKinds   = 1000
	sampledPerKind = 2 // enough to tell that clients have different limits under one name
)

// SampleRules is like Rules, but yields only a sample of the clients' own rules, so its cost does not
// depend on the number of clients. The sample includes each rule name, up to 1,000 names. The second
// value reports whether the rule has on_missing: deny.
func (s *Table) SampleRules() iter.Seq2[*algorithm.Rule, bool] {
	return func(yield func(*algorithm.Rule, bool) bool) {
		_ = s.eachRule(yield, schema.TierEntity) && s.index.sample(yield) && s.eachRule(yield, schema.DomainEntity)
	}
}

func (x *index) sample(yield func(*algorithm.Rule, bool) bool) bool {
	kinds := 0
	for kind, rules := range x.own.All() {
		taken := 0
		for _, r := range rules.All() {
			if !yield(r.value, kind.denyMissing) {
				return false
			}
			taken++
			if taken == sampledPerKind {
				break
			}
		}
		kinds++
		if kinds == sampledKinds {
			break
		}
	}
	return true
}

// ClientsWithRule returns how many clients have a rule of their own with this name. If there are no
// more than most, it also returns their sorted ids.
func (s *Table) ClientsWithRule(name string, most int) (ids []string, count int) {
	clients := s.index.withRule.Get(name)
	if clients.Len() <= most {
		ids = slices.Sorted(clients.Keys())
	}
	return ids, clients.Len()
}

// shared holds one value for each key, for as long as the key has users.
type shared[K comparable, V any] struct {
	cowmap.Map[K, counted[V]]
}

type counted[V any] struct { //nolint:unused // the linter misses a type argument of an embedded field
	value V
	users int
}

// use adds a user of a key, or removes one if change is -1, and returns the key's value. The first user brings the
// value, and the key goes with the last.
func use[K comparable, V any](s *shared[K, V], edit *cowmap.Edit, key K, value V, change int) V {
	c := s.Get(key)
	if c.users == 0 {
		c.value = value
	}
	c.users += change
	cowmap.PutIf(c.users > 0, &s.Map, edit, key, c)
	return c.value
}

// accountGroups is the number of groups into which accountKeys divides the accounts.
const accountGroups = 256

var accountSeed = maphash.MakeSeed()

// accountKeys has the ids of the clients that name an account, by the group of that account. Most accounts have few
// keys, so a set for each account would take more memory than the clients do.
type accountKeys = cowmap.Map[uint64, cowmap.Map[string, struct{}]]

func groupOfAccount(account string) uint64 {
	return maphash.String(accountSeed, account) % accountGroups
}

// KeysOfAccount yields the ids of the clients that name the account, in no particular order.
func (s *Table) KeysOfAccount(account string) iter.Seq[string] {
	return func(yield func(string) bool) {
		group := s.index.accountKeys.Get(groupOfAccount(account))
		for id := range group.Keys() {
			if s.dir.clients.table.Find(id).Account == account && !yield(id) {
				return
			}
		}
	}
}
