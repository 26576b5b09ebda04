package match

import (
	"bytes"
	"maps"

	"github.com/ringlimit/ringlimit/internal/collections/cowmap"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/customer/hiding"
	"github.com/ringlimit/ringlimit/internal/raises"
	"github.com/ringlimit/ringlimit/internal/rules/renames"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// An Editor changes a Table that no request can see yet. The last step of every change is [Editor.Link].
type Editor struct {
	*Table
	Edit *cowmap.Edit
}

// Copy gives the empty Table the contents of another.
func (ed Editor) Copy(from *Table) {
	*ed.Table = Table{
		dir: from.dir, domains: cloneMap(from.domains), regions: cloneMap(from.regions), raises: from.raises, former: from.former,
		ignoreCase: from.ignoreCase, period: from.period, plans: from.plans, index: from.index,
	}
	ed.tiers.byName = cloneMap(from.tiers.byName)
	ed.dir.networks.placed = nil
}

func cloneMap[V any](m map[string]V) map[string]V {
	if m == nil {
		return map[string]V{}
	}
	return maps.Clone(m)
}

// CopyIgnoringCase is like Copy, but compiles the entities again, so that they compare paths case-insensitively.
func (ed Editor) CopyIgnoringCase(from *Table) {
	ed.Copy(new(Table)) // shared entities are compiled for one case only
	ed.ignoreCase = true
	ed.dir.keys = from.dir.keys
	ed.dir.networks.prefix = from.dir.networks.prefix
	ed.raises = from.raises
	for name, e := range from.entities() {
		again, _ := compileBody(name, e.body(), true) // no problems: it was compiled before
		again.warnings, again.foreignPatterns = e.warnings, e.foreignPatterns
		ed.put(name, again)
	}
	ed.JoinQuotas()
}

// SetKeys changes how the Table names keys. It renames no entry; see [Editor.RenameClients].
func (ed Editor) SetKeys(keys hiding.Keys) { ed.dir.keys = keys }

// SetRaises replaces the raises.
func (ed Editor) SetRaises(all *raises.Table) { ed.raises = all }

// SetRenames replaces the former names of counters.
func (ed Editor) SetRenames(former renames.Table) { ed.former = former }

// Put adds or replaces an entity, or removes it if the body has problems. read is the result of reading the body, or nil.
func (ed Editor) Put(name schema.EntityName, body []byte, read *schema.Entity) []schema.Problem {
	old := ed.get(name)
	if old.exists() && bytes.Equal(body, old.body()) {
		return nil
	}
	e, problems := ed.compile(name, body, read)
	if len(problems) > 0 {
		ed.Remove(name)
		return problems
	}
	ed.put(name, e)
	return nil
}

// compile compiles a body, unless a customer has the same rules, or a tier has nearly the same.
func (s *Table) compile(name schema.EntityName, body []byte, read *schema.Entity) (entity, []schema.Problem) {
	if name.Kind.IsCustomer() && schema.NameProblem(name) == "" {
		if e, ok := s.dir.customers(name.Kind).compiled(body); ok {
			return e, nil
		}
	}
	if name.Kind == schema.TierEntity {
		if e, ok := s.tierEditor(name).editTier(body); ok {
			return e, nil
		}
	}
	if read != nil {
		return compileEntity(read), nil
	}
	return compileBody(name, body, s.ignoreCase)
}

// put adds or replaces an entity.
func (ed Editor) put(name schema.EntityName, e entity) {
	old := ed.get(name)
	if old.exists() {
		ed.index.count(ed.Edit, name, old, -1)
	}
	if old.plan != e.plan { // the key of a large plan is slow to build
		if old.exists() {
			use(&ed.plans, ed.Edit, string(old.key()), nil, -1)
		}
		e.plan = use(&ed.plans, ed.Edit, string(e.key()), e.plan, 1)
	}
	if name.Kind.IsCustomer() {
		e = ed.dir.customers(name.Kind).put(ed.Edit, name.Name, e)
	} else {
		ed.of(name.Kind)[name.Name] = e
	}
	ed.index.count(ed.Edit, name, e, 1)
	if name.Kind == schema.ClientEntity && !old.exists() {
		ed.dir.networks.add(ed.Edit, name.Name)
		ed.dir.hiddenClients += customer.CountHidden(name.Name)
	}
}

// Remove deletes an entity if it exists.
func (ed Editor) Remove(name schema.EntityName) {
	old := ed.get(name)
	if !old.exists() {
		return
	}
	use(&ed.plans, ed.Edit, string(old.key()), nil, -1)
	ed.index.count(ed.Edit, name, old, -1)
	if !name.Kind.IsCustomer() {
		delete(ed.of(name.Kind), name.Name)
		return
	}
	ed.dir.customers(name.Kind).remove(ed.Edit, name.Name)
	if name.Kind == schema.ClientEntity {
		ed.dir.networks.remove(ed.Edit, name.Name)
		ed.dir.hiddenClients -= customer.CountHidden(name.Name)
	}
}

// Link completes the Table once it has all its entities.
func (ed Editor) Link() {
	ed.tiers.link()
	ed.usesAccounts = ed.dir.accounts.table.Len()+ed.index.countingByAccount > 0
	ed.sharing = ed.index.sharedRules > 0 || ed.former.Any()
	ed.dir.clients.passed, ed.dir.accounts.passed = ed.period.passed, ed.period.passed
	ed.period.next = ed.periodAround(ed.period.passed).next
	ed.hasOverrides = ed.index.terms.anyRemaining(ed.period.passed)
	ed.termsDigest = ed.globalTermsDigest()
}
