package rules

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/textfile"
	"github.com/ringlimit/ringlimit/limit"
)

// MaxFileBytes is the size of the largest rule file.
const MaxFileBytes = 4 << 20

// Parse reads and compiles a rule file, in YAML or JSON. file names it in messages. The
// error is an *[Error] with all problems, not just the first. A route_pattern in the syntax of
// another gateway is only a warning here; [Set.Check] refuses it. A file of Envoy's rate limit service
// is read as by [ParseDomains].
func Parse(file string, data []byte) (*Set, error) {
	r := &reader{file: file}
	var drafts []*entityDraft
	if root := r.parseFile(data); len(r.problems) == 0 {
		drafts = r.readFile(root)
	}
	if len(drafts) == 0 && isDomainFile(data) {
		return ParseDomains([]File{{file, data}}, false)
	}
	return r.compileAll(drafts)
}

// compileAll makes a Set of the drafts, if there are no problems.
func (r *reader) compileAll(drafts []*entityDraft) (*Set, error) {
	if len(r.problems) > 0 {
		return nil, newError(r.problems)
	}
	s := new(Set).clone()
	for _, ed := range drafts {
		e := r.compile(ed)
		r.checkBodySize(ed, e)
		s.put(ed.name, e)
	}
	if len(r.problems) > 0 {
		return nil, newError(r.problems)
	}
	s.link()
	r.placeUnused(s, drafts)
	return s, nil
}

// decode returns the text of a file in UTF-8.
func (r *reader) decode(data []byte) (text []byte, ok bool) {
	if len(data) > MaxFileBytes {
		r.report(position{}, "", "is %d bytes long; at most %d are allowed", len(data), MaxFileBytes)
		return nil, false
	}
	text, err := textfile.Decode(data)
	if err != nil {
		r.report(position{}, "", "%v", err)
	}
	return text, err == nil
}

func (r *reader) parseFile(data []byte) *value {
	data, ok := r.decode(data)
	if !ok {
		return nil
	}
	if isJSON(data) {
		r.json, r.lines = true, strings.Split(string(data), "\n")
		return r.parseJSON(data)
	}
	return r.parseYAML(data)
}

const fileExample = "tiers: {default: [" + ruleExample + "]}"

// readFile reads the tiers, clients, domains and regions of a file.
func (r *reader) readFile(root *value) (drafts []*entityDraft) {
	sections, ok := r.entries(root, "", fileExample)
	var tiers, clients, domains, regions []*entityDraft
	found := !ok
	for _, s := range sections {
		switch s.key {
		case "tiers":
			found = true
			tiers = r.readTiers(s.value)
		case "clients":
			if s.value.kind != nullValue {
				clients = r.readClients(s.value)
			}
		case "domains":
			if s.value.kind != nullValue {
				domains = r.readDomains(s.value)
			}
		case "regions":
			if s.value.kind != nullValue {
				regions = []*entityDraft{{name: EntityName{RegionsEntity, RegionList}, at: s.at, path: s.key}}
				r.readRegions(regions[0], s.value)
			}
		default:
			r.report(s.at, join("", s.key), "is no field of a rule file; these are: tiers, clients, domains, regions")
		}
	}
	if !found && len(domains) == 0 {
		r.report(position{}, "tiers", "is missing; a rule file is %s", fileExample)
	}
	r.checkTiersOf(clients, tiers)
	return slices.Concat(tiers, clients, domains, regions)
}

func (r *reader) readTiers(v *value) (tiers []*entityDraft) {
	entries, ok := r.entries(v, "tiers", "{default: ["+ruleExample+"]}")
	if ok && len(entries) == 0 {
		r.report(v.at, "tiers", "is empty; give at least one tier, like default: [%s]", ruleExample)
	}
	for _, e := range r.atMost(entries, MaxTiers, "tiers") {
		path := join("tiers", e.key)
		if problem := nameProblem(e.key); problem != "" {
			r.report(e.at, path, "the tier's name %s", problem)
		}
		ed := &entityDraft{name: EntityName{TierEntity, e.key}, at: e.at, path: path}
		items, _ := r.items(e.value, path, "["+ruleExample+"]")
		r.readRules(ed, items, indexed(path))
		tiers = append(tiers, ed)
	}
	return tiers
}

const clientExample = "{tier: free, rules: [" + ruleExample + "]}"

func (r *reader) readClients(v *value) (clients []*entityDraft) {
	entries, _ := r.entries(v, "clients", "{cust_42: "+clientExample+"}")
	for _, e := range r.atMost(entries, MaxClients, "clients") {
		path := join("clients", e.key)
		if problem := clientProblem(e.key); problem != "" {
			r.report(e.at, path, "the client's id %s", problem)
		}
		if e.value.saysSecret() {
			path = secretPath
		}
		ed := &entityDraft{name: EntityName{ClientEntity, e.key}, at: e.at, path: path}
		r.readClient(ed, e.value)
		clients = append(clients, ed)
	}
	return clients
}

// atMost cuts the entries off after the most that are allowed, and reports the next one.
func (r *reader) atMost(entries []member, most int, section string) []member {
	if len(entries) <= most {
		return entries
	}
	r.report(entries[most].at, join(section, entries[most].key), "is one too many; at most %d %s are allowed", most, section)
	return entries[:most]
}

// readClient reads a client, which looks the same in a file and in a request body.
func (r *reader) readClient(ed *entityDraft, v *value) {
	fields, ok := r.entries(v, ed.path, clientExample)
	fields = slices.DeleteFunc(fields, func(f member) bool {
		switch f.key { // empty fields count as left out
		case "tier":
			return f.value.kind == nullValue || f.value.isBlank()
		case "rules", "secret":
			return f.value.kind == nullValue
		}
		return false
	})
	if ok && !slices.ContainsFunc(fields, func(f member) bool { return f.key != "secret" }) {
		r.report(v.at, ed.path, "says nothing; give the client a tier or rules, like %s", clientExample)
	}
	for _, f := range fields {
		path := join(ed.path, f.key)
		switch f.key {
		case "tier":
			ed.tierAt = f.value.at
			var ok bool
			ed.tier, ok = r.name(f.value, path, "free")
			if problem := nameProblem(ed.tier); ok && problem != "" {
				r.report(f.value.at, path, "%s", problem)
			}
		case "rules":
			items, _ := r.items(f.value, path, "["+ruleExample+"]")
			r.readRules(ed, items, indexed(path))
		case "secret":
			ed.secret, _ = r.boolean(f.value, path)
			if _, ok := new(networks).parse(ed.name.Name); ok && ed.secret {
				r.report(f.value.at, path, "is true, and the client is an address or a network, which is no secret; leave it out")
			}
		default:
			r.report(f.at, path, "is no field of a client; these are: tier, rules, secret")
		}
	}
}

// checkTiersOf reports clients whose tier is not in the file.
func (r *reader) checkTiersOf(clients, tiers []*entityDraft) {
	names := map[string]bool{}
	var known []string
	for _, t := range tiers {
		names[t.name.Name] = true
		known = append(known, t.name.Name)
	}
	for _, c := range clients {
		if c.tier != "" && !names[c.tier] {
			r.report(c.tierAt, join(c.path, "tier"), "%q is unknown; %s", clip(c.tier, maxNameBytes), knownTiers(known))
		}
	}
}

// indexed returns the path of each item of a list.
func indexed(path string) func(int) string {
	return func(i int) string { return fmt.Sprintf("%s[%d]", path, i) }
}

// readRules reads all rules of a tier or client, and checks them against each other.
func (r *reader) readRules(ed *entityDraft, items []*value, path func(int) string) {
	if len(items) > MaxRules {
		r.report(items[MaxRules].at, path(MaxRules), "is one rule too many; a tier or client has at most %d", MaxRules)
		items = items[:MaxRules]
	}
	names, before := map[string]string{}, len(r.problems)
	for i, item := range items {
		d := r.readRule(item, path(i))
		d.checkName(names)
		ed.rules = append(ed.rules, d)
	}
	ed.readPatterns()
	if len(r.problems) == before {
		ed.checkDimensions()
		ed.checkTies()
		ed.checkTogether()
	}
}

// checkName reports a name that another rule of the tier or client has. where is the place
// of each name so far.
func (d *ruleDraft) checkName(where map[string]string) {
	if !d.given("name") || d.name == "" {
		return
	}
	if first, twice := where[d.name]; twice {
		d.refuse("name", "%q is the name of the rule %s already; names are unique in a tier and in a client", clip(d.name, maxNameBytes), first)
		return
	}
	where[d.name] = d.where(d.at["name"], d.path)
}

// checkDimensions limits the number of dimensions, because a request is charged in each.
func (ed *entityDraft) checkDimensions() {
	seen := map[dimension]bool{}
	for _, d := range ed.rules {
		if seen[dimensionOf(d.by)] = true; len(seen) > MaxEntityDimensions {
			d.refuse("by", "is one dimension too many; the rules of a tier or client have at most %d different ones", MaxEntityDimensions)
			return
		}
	}
}

// MaxTies is the most rules that may apply together in one dimension.
const MaxTies = 16

func (ed *entityDraft) checkTies() {
	type tie struct {
		pattern  string
		dim      dimension
		priority int32
	}
	count := map[tie]int{}
	for _, d := range ed.rules {
		t := tie{d.pattern, dimensionOf(d.by), d.priority}
		if count[t]++; count[t] == MaxTies+1 {
			d.report(d.start, d.path, "is one rule too many of its route_pattern, by and priority; at most %d apply together", MaxTies)
		}
	}
}

// MaxEntityLimits is the most rules of one tier or client that may apply to one request. A
// request is looked up in three of them: its client, its tier and the default tier. Each
// has its own share of limit.MaxLimits, because they are changed one by one: three that are
// valid must not be too much together.
const MaxEntityLimits = limit.MaxLimits / 3

// checkTogether limits how many rules could apply at once: in each dimension the largest
// number of enforced rules that are tied, and the largest number of shadow rules.
func (ed *entityDraft) checkTogether() {
	type dim struct {
		by     dimension
		shadow bool
	}
	type tie struct {
		dim
		pattern  string
		priority int32
	}
	tied, most, together := map[tie]int{}, map[dim]int{}, 0
	for _, d := range ed.rules {
		t := tie{dim{dimensionOf(d.by), d.shadow}, d.pattern, d.priority}
		if tied[t]++; tied[t] <= most[t.dim] {
			continue
		}
		if most[t.dim]++; together == MaxEntityLimits {
			d.report(d.start, d.path, "is one rule too many that may apply to one request; at most %d of a tier or client may, over all dimensions (by), with those in shadow", MaxEntityLimits)
			return
		}
		together++
	}
}
