package schema

import (
	"cmp"
	"errors"

	"github.com/ringlimit/ringlimit/internal/rules/document"
)

const maxDomainBytes = 12 << 20 // as canonical JSON; nodes exchange entities of up to 16 MiB

func maxValuesOf(kind EntityKind) int {
	if kind == DomainEntity {
		return document.MaxDomainValues
	}
	return document.MaxEntityValues
}

// section describes a top-level key of a rule file that has many entities.
type section struct {
	kind       EntityKind
	maxEntries int
	example    string
}

var sections = map[string]section{
	"tiers":    {TierEntity, MaxTiers, "{default: [" + ruleExample + "]}"},
	"clients":  {ClientEntity, MaxClients, "{cust_42: " + clientExample + "}"},
	"accounts": {AccountEntity, MaxAccounts, "{acme: " + accountExample + "}"},
	"domains":  {DomainEntity, MaxDomains, "{edge: {descriptors: [" + entryExample + "]}}"},
	"blocked":  {BlockedEntity, MaxListEntries, "[" + listEntryExample + "]"},
	"exempt":   {ExemptEntity, MaxListEntries, "[{route: GET /healthz}]"},
}

// sectionShapes returns what package document needs to know about the sections.
func sectionShapes() map[string]document.Section {
	shapes := make(map[string]document.Section, len(sections))
	for key, s := range sections {
		shape := document.Section{Kind: document.Mapping, MaxEntries: s.maxEntries, MaxValues: maxValuesOf(s.kind)}
		if s.kind.IsList() {
			shape.Kind = document.List
		}
		shapes[key] = shape
	}
	return shapes
}

// fileReader hands the entities of a file to a Builder one at a time, so that the tree
// of a large file is never in memory as a whole.
type fileReader struct {
	*reader
	builder   Builder
	keys      map[EntityKind]map[string]document.Position // where each entity is defined
	tiers     []string
	unchecked []uncheckedCustomer
	bytes     int // of the stored bodies

	listItems  map[EntityKind]int // how many entries of blocked and exempt have been read
	listRoutes map[EntityKind]int // how many distinct entries have a route

	syntaxWarnings []string
	allowEmpty     bool // the file says plainly that there are no rules
}

func newFileReader(r *reader, b Builder) *fileReader {
	return &fileReader{
		reader: r, builder: b, keys: map[EntityKind]map[string]document.Position{},
		listItems: map[EntityKind]int{}, listRoutes: map[EntityKind]int{},
	}
}

// uncheckedCustomer is what has to be checked of a client or account once all tiers are known.
type uncheckedCustomer struct {
	path      string
	tier      string
	tierAt    document.Position
	overrides []Override
}

const fileExample = "tiers: {default: [" + ruleExample + "]}"

// errGaveUp ends the reading of a file whose problems have been reported.
var errGaveUp = errors.New("gave up")

// take reads an entry of a section.
func (f *fileReader) take(sectionKey string, entry document.Member) error {
	kind := sections[sectionKey].kind
	if kind.IsList() {
		f.takeItem(sectionKey, entry.Value)
	} else {
		f.takeMember(sectionKey, entry)
	}
	if f.gaveUp() || f.bytes > MaxSourceBytes || f.listRoutes[kind] > MaxListRoutes {
		return errGaveUp
	}
	return nil
}

// takeMember reads an entry of tiers, clients, accounts or domains.
func (f *fileReader) takeMember(sectionKey string, m document.Member) {
	s := sections[sectionKey]
	ed := &entityDraft{Entity: Entity{Name: EntityName{Kind: s.kind, Name: m.Key}}, at: m.At, path: document.Join(sectionKey, m.Key)}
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
}

// nameLabels say in messages what the key of an entry is.
var nameLabels = map[EntityKind]string{
	TierEntity: "the tier's name", ClientEntity: "the client's id", AccountEntity: "the account's name", DomainEntity: "the domain's name",
}

// define reads one tier, client or domain.
func (f *fileReader) define(ed *entityDraft, v *document.Value) {
	if problem := NameProblem(ed.Name); problem != "" {
		f.report(ed.at, ed.path, "%s %s", nameLabels[ed.Name.Kind], problem)
	}
	switch ed.Name.Kind {
	case TierEntity:
		f.readRules(ed, f.rulesOfTier(v, ed.path), indexed(ed.path))
		f.tiers = append(f.tiers, ed.Name.Name)
	case ClientEntity, AccountEntity:
		f.readEntity(ed, v)
		if f.lacksTier(ed.Tier) || len(ed.Overrides) > 0 {
			f.unchecked = append(f.unchecked, uncheckedCustomer{ed.path, ed.Tier, ed.tierAt, ed.Overrides})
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

// takeItem reads an entry of blocked or exempt. Of two entries that match the same requests, it keeps the
// one that ends later, because lists that are put together from several sources often overlap.
func (f *fileReader) takeItem(sectionKey string, v *document.Value) {
	kind := sections[sectionKey].kind
	ed := &entityDraft{Entity: Entity{Name: EntityName{Kind: kind}}, at: v.At, path: indexed(sectionKey)(f.listItems[kind])}
	f.listItems[kind]++
	if saysSecret(v) {
		ed.path += "." + HiddenKey
	}
	f.readListEntry(ed, v)
	earlier, twice := f.builder.Listed(ed.Name)
	if twice {
		ed.Listed.Secret = ed.Listed.Secret || earlier.Secret
		ed.Listed.Reason = cmp.Or(ed.Listed.Reason, earlier.Reason)
		if earlier.Outlasts(ed.Listed) {
			ed.Listed.Until = earlier.Until
		}
	}
	f.add(ed)
	if !twice && ed.Listed.Route != "" && f.found == 0 {
		f.listRoutes[kind]++
	}
	if f.listRoutes[kind] > MaxListRoutes {
		f.report(v.At, ed.path, "is one route too many; at most %d entries can have a route", MaxListRoutes)
	}
}

// add hands an entity to the builder, unless the file is refused anyway.
func (f *fileReader) add(ed *entityDraft) {
	if !f.finish(ed) {
		return
	}
	size, problem := f.builder.Add(ed.Entity)
	if problem != "" {
		f.report(ed.at, ed.path, "%s", problem)
	}
	f.bytes += size
	if f.bytes > MaxSourceBytes {
		f.report(ed.at, ed.path, "exceeds the size limit; all rules together may have at most %d bytes as JSON", MaxSourceBytes)
	}
}

// finishFile reads what is left of the file's tree, and checks the entities against each other.
func (f *fileReader) finishFile(root *document.Value) error {
	members, ok := f.entries(root, "", fileExample)
	for _, m := range members {
		f.readSection(m)
	}
	if ok && len(f.tiers) == 0 {
		f.checkWithoutTiers(root)
	}
	f.checkTiersOfClients()
	return f.finishBuilder()
}

func (f *fileReader) readSection(m document.Member) {
	s, isSection := sections[m.Key]
	switch {
	case !isSection && m.Key != "regions":
		f.reportUnknown(m, "", "expected one of: tiers, clients, accounts, domains, regions, blocked, exempt")
	case m.Value.Kind == document.Null && m.Key != "tiers":
	case s.kind.IsList():
		f.items(m.Value, m.Key, s.example) // the entries have been taken, unless the value is of the wrong kind
	case isSection:
		f.entries(m.Value, m.Key, s.example)
	default:
		ed := &entityDraft{Entity: Entity{Name: EntityName{Kind: RegionsEntity, Name: RegionList}}, at: m.At, path: m.Key}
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
	known := KnownTiers(f.tiers)
	for _, c := range f.unchecked {
		if f.lacksTier(c.tier) {
			f.report(c.tierAt, document.Join(c.path, "tier"), "%q is unknown; %s", ClipName(c.tier), known)
		}
	}
}
