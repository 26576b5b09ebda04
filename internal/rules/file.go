package rules

import (
	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/bans/listtable"
	"github.com/ringlimit/ringlimit/internal/customer/hiding"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// setBuilder compiles the entities of a file into a Set, as package schema reads them. It is a [schema.Builder].
type setBuilder struct {
	set      *Set
	measure  Measure
	listRows map[EntityKind][]listtable.Row // the entries of blocked and exempt that are added to the Set at the end
}

func newSetBuilder(measure Measure) *setBuilder {
	set := new(Set).clone()
	set.publicKeys = map[string]bool{}
	return &setBuilder{set: set, measure: measure, listRows: map[EntityKind][]listtable.Row{}}
}

func (b *setBuilder) Add(ed schema.Entity) (size int, problem string) {
	name := ed.Name
	if ed.Public {
		b.set.publicKeys[hiding.KeyOf(name, ed.Template)] = true
	}
	if name.Kind.IsList() && listtable.Accepts(name.Name) && ed.Listed.Reason == "" {
		row := listtable.Row{Name: name.Name, Until: ed.Listed.Until, Secret: ed.Listed.Secret}
		b.listRows[name.Kind] = append(b.listRows[name.Kind], row)
		return len(ed.Template), ""
	}
	if name.Kind.IsList() {
		b.set.editLists().Put(name, lists.Compile(&ed))
	} else {
		b.set.editTable().Add(&ed)
	}
	return b.measure(name, ed.Body())
}

// Listed does not find rows, which AddRows merges.
func (b *setBuilder) Listed(name EntityName) (ListEntry, bool) { return b.set.lists.Entry(name) }

func (b *setBuilder) Finish(file *schema.Outline) {
	b.set.syntaxWarnings = file.SyntaxWarnings
	for kind, rows := range b.listRows {
		b.set.editLists().AddRows(kind, rows)
	}
	b.set.editTable().JoinQuotas()
	b.set.link()
	b.set.editTable().CheckFile(file)
}
