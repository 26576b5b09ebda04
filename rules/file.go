package rules

import (
	"errors"

	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/internal/rules/listtable"
)

// fileReader compiles the tiers, clients and domains of a file one at a time, so that the tree
// of a large file is never in memory as a whole.
type fileReader struct {
	*reader
	set       *Set
	keys      map[EntityKind]map[string]document.Position // where each entity is defined
	tiers     []string
	unchecked []uncheckedCustomer
	bytes     int // of the packed bodies

	listItems map[EntityKind]int             // how many entries of blocked and exempt have been read
	listRows  map[EntityKind][]listtable.Row // those that are added to the Set at the end

	allowEmpty bool // the file says plainly that there are no rules
}

// uncheckedCustomer is what has to be checked of a client or account once all tiers are known.
type uncheckedCustomer struct {
	path      string
	tier      string
	tierAt    document.Position
	overrides []override
}

func newFileReader(r *reader) *fileReader {
	return &fileReader{
		reader: r, set: new(Set).clone(), keys: map[EntityKind]map[string]document.Position{},
		listItems: map[EntityKind]int{}, listRows: map[EntityKind][]listtable.Row{},
	}
}

const fileExample = "tiers: {default: [" + ruleExample + "]}"

// errGaveUp ends the scan of a file whose problems have been reported.
var errGaveUp = errors.New("gave up")

// readFile returns the rules of a document that has passed its survey, or reports its problems.
func (r *reader) readFile(doc *document.File) *Set {
	f := newFileReader(r)
	f.allowEmpty = doc.Wrapped
	root, warnings, err := doc.Read(f)
	if err != nil {
		return nil
	}
	if root == nil { // more likely a mistake than the wish to limit nothing
		r.report(document.Position{}, "", "is empty; a rule file looks like %s", fileExample)
		return nil
	}
	f.warnOfSyntax(warnings...)
	set, _ := f.finishFile(root)
	return set
}

// readLenient returns the rules as the lenient reader sees them, or nil if it adds nothing. It reports no
// problems, because the scanner explains them better.
func (r *reader) readLenient(doc *document.File) *Set {
	root, warning := doc.ReadLenient()
	if root == nil {
		return nil
	}
	f := newFileReader(&reader{file: r.file, source: r.source})
	f.warnOfSyntax(warning)
	set, _ := f.finishFile(root)
	return set
}

// readStandard returns the rules of a file that is valid only as standard YAML, or nil. For example, the other
// readers find the key urn twice in {urn:a: 1, urn:b: 2}.
func (r *reader) readStandard(doc *document.File) *Set {
	standard := doc.AsStandard()
	if standard == nil {
		return nil
	}
	again := &reader{file: r.file, source: r.source}
	return again.readFile(standard)
}

func (f *fileReader) warnOfSyntax(warnings ...document.Warning) {
	for _, w := range warnings {
		p := Problem{File: f.file, Line: w.At.Line, Column: w.At.Column, Text: w.Text}
		f.set.syntaxWarnings = append(f.set.syntaxWarnings, p.String())
	}
}

// TakeMember reads an entry of tiers, clients or domains.
func (f *fileReader) TakeMember(sectionKey string, m document.Member) (taken bool, err error) {
	s, ok := sections[sectionKey]
	if !ok {
		return false, nil
	}
	ed := &entityDraft{name: EntityName{s.kind, m.Key}, at: m.At, path: document.Join(sectionKey, m.Key)}
	if s.kind == ClientEntity && saysSecret(m.Value) {
		ed.path = secretPath
	}
	if f.keys[s.kind] == nil {
		f.keys[s.kind] = map[string]document.Position{}
	}
	if first, twice := f.keys[s.kind][m.Key]; twice {
		f.reportDuplicate(m.At, ed.path, first)
	} else {
		f.keys[s.kind][m.Key] = m.At
		f.define(ed, m.Value)
	}
	if f.gaveUp() || f.bytes > MaxSourceBytes {
		return true, errGaveUp
	}
	return true, nil
}

// nameLabels say in messages what the key of an entry is.
var nameLabels = map[EntityKind]string{
	TierEntity: "the tier's name", ClientEntity: "the client's id", AccountEntity: "the account's name", DomainEntity: "the domain's name",
}

// define reads and compiles one tier, client or domain.
func (f *fileReader) define(ed *entityDraft, v *document.Value) {
	if problem := ed.name.problem(); problem != "" {
		f.report(ed.at, ed.path, "%s %s", nameLabels[ed.name.Kind], problem)
	}
	switch ed.name.Kind {
	case TierEntity:
		f.readRules(ed, f.rulesOfTier(v, ed.path), indexed(ed.path))
		f.tiers = append(f.tiers, ed.name.Name)
	case ClientEntity, AccountEntity:
		f.readEntity(ed, v)
		if f.lacksTier(ed.tier) || len(ed.overrides) > 0 {
			f.unchecked = append(f.unchecked, uncheckedCustomer{ed.path, ed.tier, ed.tierAt, ed.overrides})
		}
	default:
		f.readDomain(ed, v)
	}
	f.add(ed)
}

// lacksTier reports whether a customer names a tier that the file has not defined so far.
func (f *fileReader) lacksTier(tier string) bool {
	_, exists := f.keys[TierEntity][tier]
	return tier != "" && !exists
}

// rulesOfTier returns the items of a tier: a list, or {"rules":[…]} as the admin API has it.
func (f *fileReader) rulesOfTier(v *document.Value, path string) []*document.Value {
	if len(v.Members) == 1 && v.Members[0].Key == "rules" {
		v = v.Members[0].Value
	}
	items, _ := f.items(v, path, "["+ruleExample+"]")
	return items
}

// add compiles an entity, unless the file is refused anyway.
func (f *fileReader) add(ed *entityDraft) {
	if f.found > 0 {
		return
	}
	e := f.compile(ed)
	f.warnings = nil // the entity has them
	body := e.body()
	f.checkBodySize(ed, body)
	packed := PackEntity(ed.name, body)
	if problem := packedProblem(ed.name, body, packed); problem != "" && f.found == 0 {
		f.report(ed.at, ed.path, "%s", problem)
	}
	f.set.put(ed.name, e)
	f.countBytes(ed, packed)
}

// addRow is like add, for an entry of blocked or exempt that can be a row of a table.
func (f *fileReader) addRow(ed *entityDraft) {
	row := listtable.Row{Name: ed.name.Name, Until: ed.listed.Until, Secret: ed.listed.Secret}
	f.listRows[ed.name.Kind] = append(f.listRows[ed.name.Kind], row)
	f.countBytes(ed, ed.listed.body())
}

func (f *fileReader) countBytes(ed *entityDraft, body []byte) {
	f.bytes += len(body)
	if f.bytes > MaxSourceBytes {
		f.report(ed.at, ed.path, "exceeds the size limit; all rules together may have at most %d bytes as JSON", MaxSourceBytes)
	}
}

// finishFile reads what is left of the file's tree, and checks the entities against each other.
func (f *fileReader) finishFile(root *document.Value) (*Set, error) {
	members, ok := f.entries(root, "", fileExample)
	for _, m := range members {
		f.readSection(m)
	}
	if ok && len(f.tiers) == 0 {
		f.checkWithoutTiers(root)
	}
	f.checkTiersOfClients()
	return f.link()
}

func (f *fileReader) readSection(m document.Member) {
	s, isSection := sections[m.Key]
	switch {
	case !isSection && m.Key != "regions":
		f.reportUnknown(m, "", "expected one of: tiers, clients, accounts, domains, regions, blocked, exempt")
	case m.Value.Kind == document.Null && m.Key != "tiers":
	case s.kind.IsList():
		f.readList(m)
	case isSection:
		entries, _ := f.entries(m.Value, m.Key, s.example)
		for _, e := range entries {
			if _, err := f.TakeMember(m.Key, e); err != nil {
				return
			}
		}
	default:
		ed := &entityDraft{name: EntityName{RegionsEntity, RegionList}, at: m.At, path: m.Key}
		f.readRegions(ed, m.Value)
		f.add(ed)
	}
}

// checkWithoutTiers refuses a file without tiers, unless that is clearly meant. A cluster may
// have no tiers, and "ringlimit rules get" then writes JSON with both tiers and clients.
func (f *fileReader) checkWithoutTiers(root *document.Value) {
	tiers, clients := root.Member("tiers"), root.Member("clients")
	hasOthers := len(f.keys[DomainEntity]) > 0 || len(f.listItems) > 0
	switch {
	case tiers == nil && !hasOthers:
		f.report(document.Position{}, "tiers", "is missing; a rule file looks like %s", fileExample)
	case tiers == nil || !f.isMapping(tiers):
	case f.allowEmpty, hasOthers, len(f.keys) > 0, f.json && clients != nil && f.isMapping(clients):
	default:
		f.report(tiers.At, "tiers", "is empty; give at least one tier, like default: [%s]", ruleExample)
	}
}

// checkTiersOfClients reports clients whose tier is not in the file.
func (f *fileReader) checkTiersOfClients() {
	known := knownTiers(f.tiers)
	for _, c := range f.unchecked {
		if f.lacksTier(c.tier) {
			f.report(c.tierAt, document.Join(c.path, "tier"), "%q is unknown; %s", clip(c.tier, maxNameBytes), known)
		}
	}
}

// link returns the Set, if there are no problems.
func (f *fileReader) link() (*Set, error) {
	if f.found > 0 {
		return nil, f.err()
	}
	for kind, rows := range f.listRows {
		f.set.addRows(kind, rows)
	}
	f.set.link()
	f.checkOverridesOfClients()
	if f.found > 0 {
		return nil, f.err()
	}
	f.placeUnused()
	return f.set, nil
}
