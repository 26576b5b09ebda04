package match

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Add adds or replaces an entity of a rule file.
func (ed Editor) Add(read *schema.Entity) { ed.put(read.Name, compileEntity(read)) }

// CheckFile reports the overrides of a rule file that can have no effect. It also records where the file has the entries
// for networks that never apply. Call it after Link.
func (ed Editor) CheckFile(file *schema.Outline) {
	file.CheckOverrides(ed.tiers.overrideProblem)
	placed := map[string]schema.Problem{}
	for id := range file.Clients() {
		if entry, unused := ed.dir.networks.unused(id); unused {
			placed[id] = file.ClientProblem(id, ed.dir.clients.get(id).secret, entry.Text)
		}
	}
	ed.dir.networks.placed = placed
}

// overrideProblem says why an override can have no effect, or returns no problem.
func (ts *tiers) overrideProblem(o *schema.Override, tier string) (field, problem string) {
	m := ts.misfitOf(o, tier)
	if m == nil || m.harmless {
		return "", ""
	}
	return m.field, m.text
}

// Check rejects what the parser accepts only for compatibility with older files: patterns in the syntax of
// other gateways, and entries for IP addresses that never apply. It checks the named entities, or all
// entities if names is empty. The error is an *[schema.Error].
func (s *Table) Check(names ...schema.EntityName) error {
	var problems []schema.Problem
	for name, e := range s.entities() {
		if len(names) == 0 || slices.Contains(names, name) {
			for _, m := range e.foreignPatterns {
				problems = append(problems, m.Problem)
			}
		}
	}
	if problems = append(problems, s.unusedProblems(names)...); len(problems) > 0 {
		return schema.NewError(problems)
	}
	return nil
}
