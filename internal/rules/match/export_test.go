package match

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules/customertable"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	AccountGroups     = accountGroups
	MaxClientWarnings = maxClientWarnings
)

var IndexOfCounter = indexOfCounter

func IsQuota(spec limit.Spec) bool { return lengthOf(spec) >= quotaWindow }

// Compiled is what an entity is compiled to.
type Compiled struct {
	Plan   *plan
	Key    []byte
	Rules  []*rule
	Limits []algorithm.Rule
	Origin *origin
}

func (s *Table) Compiled(name schema.EntityName) Compiled {
	e := s.get(name)
	return Compiled{e.plan, e.key(), e.rules, e.limits, e.origin}
}

// Indexes sums up the indexes of a Table.
type Indexes struct {
	SharedRules, GlobalRules int
	GlobalDigest             uint64
	PrefixLengths            []int
}

func (s *Table) Indexes() Indexes {
	return Indexes{s.index.sharedRules, s.index.global.Len(), s.index.globalDigest, s.dir.networks.lengths}
}

// PatternsOf returns the pattern of each rule of a tier.
func (s *Table) PatternsOf(tier string) []string {
	return each.Map(s.tiers.byName[tier].rules, func(r *rule) string { return r.pattern })
}

// IsMalformedID reports whether a client with this id would apply to no request, whichever other clients there are.
func (s *Table) IsMalformedID(id string) bool {
	_, isNetwork := s.dir.networks.parse(id)
	_, unused := s.dir.networks.unused(id)
	return unused && !isNetwork
}

func (s *Table) ParseNetwork(id string) (netip.Prefix, bool) { return s.dir.networks.parse(id) }

func (s *Table) PlanKeys() []string { return slices.Collect(s.plans.Keys()) }

func (s *Table) ClientTable() *customertable.Table[entity] { return &s.dir.clients.table }

func (s *Table) Versions(client string) *customer.Versions {
	return &s.dir.clients.get(client).terms.versions
}

func (s *Table) PeriodAround(now time.Time) Period { return s.periodAround(now) }

func (s *Table) SampleRoutes(req *limit.Request) ([]string, error) { return s.sampleRoutes(req) }

func (s *Table) HasOneLimitPerKey() bool { return s.hasOneLimitPerKey() }

func (s *Table) TierOfRaise(r schema.Raise) string {
	_, tier := raiseTargets{s}.planOf(r)
	return tier
}

// Search is Match without the shortcut for one limit per key.
func (s *Table) Search(req *limit.Request, m *Matches) error {
	s.Identify(req, &m.Customer)
	return s.matchRules(req, s.dir.resolve(&m.Customer), m)
}

// SingleEntities returns how many entities of a request have the shortcut for a single rule.
func (s *Table) SingleEntities(req *limit.Request) (n int) {
	client, tier, standard, _ := s.lookup(req, s.dir.resolve(s.CustomerOf(req)), new(Matches))
	for _, e := range []*entity{client, tier, standard} {
		if e != nil && e.single {
			n++
		}
	}
	return n
}

// DropSingleShortcut removes the shortcut for entities with a single rule.
func (ed Editor) DropSingleShortcut() {
	for name, e := range ed.entities(schema.TierEntity, schema.ClientEntity) {
		p := *e.plan
		p.single, e.plan = false, &p
		if name.Kind == schema.ClientEntity {
			own := &customertable.Profile[entity]{Rules: e, Tier: e.tierName()}
			customertable.Put(&ed.dir.clients.table, ed.Edit, name.Name, customerEntry{Profile: own})
		} else {
			ed.tiers.byName[name.Name] = e
		}
	}
}

func (ed Editor) CopyClient(from, to string) {
	ed.put(schema.EntityName{Kind: schema.ClientEntity, Name: to}, ed.dir.clients.get(from))
}

func (m *Matches) SetCounterNames(buffer []byte) { m.counterNames = buffer }

// ExpectForgotten checks that m has no candidates, no entities and no route.
func (m *Matches) ExpectForgotten(t *testing.T) {
	t.Helper()
	for i, r := range m.candidates[:cap(m.candidates)] {
		if r != nil {
			t.Errorf("rule %d that was found is kept: %s", i, r.name)
		}
	}
	for i, e := range m.entities {
		if e.exists() {
			t.Errorf("entity %d is kept", i)
		}
	}
	if m.route.Path+m.route.CounterPath+m.route.Written+m.route.Method != "" {
		t.Errorf("the route is kept: %+v", m.route)
	}
}
