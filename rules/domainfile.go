package rules

import (
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/ringlimit/ringlimit/internal/textfile"
)

// File is the content of a file, and its name for messages.
type File struct {
	Name string
	Data []byte
}

// ParseDomains reads and compiles files of Envoy's rate limit service, each with one domain. With merge,
// several may add entries to the top level of one domain, in the order given. The error is an *[Error].
func ParseDomains(files []File, merge bool) (*Set, error) {
	r := new(reader)
	var drafts []*entityDraft
	byName, firstIn := map[string]*entityDraft{}, map[string]string{}
	for _, f := range files {
		r.file, r.lines = f.Name, nil
		root := r.parseDomainFile(f.Data)
		name := r.nameOfDomain(root)
		switch {
		case name == nil:
			continue
		case byName[name.text] == nil:
			byName[name.text], firstIn[name.text] = &entityDraft{name: EntityName{DomainEntity, name.text}}, f.Name
			drafts = append(drafts, byName[name.text])
		case !merge:
			r.report(name.at, "domain", "%s is that of %s, too; a domain has one file", name.describe(), firstIn[name.text])
			continue
		}
		r.readDomain(byName[name.text], root)
	}
	if len(drafts) > MaxDomains {
		r.report(position{}, "", "there are %d domains; at most %d are allowed", len(drafts), MaxDomains)
	}
	return r.compileAll(drafts)
}

// nameOfDomain returns the field that names a file's domain, or reports why there is none.
func (r *reader) nameOfDomain(root *value) *value {
	if root == nil {
		return nil
	}
	name := root.member("domain")
	if name == nil || name.kind == nullValue {
		r.report(root.at, "domain", "is missing; such a file is like %s", domainExample)
		return nil
	}
	if problem := (EntityName{DomainEntity, r.scalar(name, "domain")}).problem(); problem != "" {
		r.report(name.at, "domain", "%s", problem)
		return nil
	}
	return name
}

// isDomainFile tells a file of Envoy's service from a rule file of ours.
func isDomainFile(data []byte) bool {
	root := new(reader).parseDomainFile(data)
	return root != nil && root.member("tiers") == nil && (root.member("domain") != nil || root.member("descriptors") != nil)
}

// parseDomainFile returns the root of the file's first document. These files may use all of YAML, which
// parseYAML refuses; they are read by the successor of the parser that they were written for.
func (r *reader) parseDomainFile(data []byte) *value {
	data, ok := r.decode(data)
	if !ok {
		return nil
	}
	text := textfile.UnixLines(string(data))
	if strings.Contains(text, "descriptors") { // else it has strayed into the folder, and may be a secret
		r.lines = strings.Split(text, "\n")
	}
	if line, column := textfile.InvalidUTF8(text); line > 0 {
		r.report(position{line, column}, "", "is not UTF-8 here; save the file as UTF-8")
		return nil
	}
	if isJSON(data) {
		return r.parseJSON(data)
	}
	var first, second yaml.Node
	documents := yaml.NewDecoder(strings.NewReader(text))
	if err := documents.Decode(&first); err == io.EOF {
		r.report(position{}, "", "is empty; such a file is like %s", domainExample)
		return nil
	} else if err != nil {
		r.reportSyntax(err)
		return nil
	}
	if documents.Decode(&second) == nil && len(second.Content[0].Content) > 0 {
		r.warn(position{second.Line, second.Column}, "", "is a second document, which limits nothing; give each domain a file")
	}
	x := expansion{room: 2 * MaxFileBytes}
	root := x.valueOf(first.Content[0], 0)
	if x.room < 0 {
		r.report(position{}, "", "is too large with its aliases written out, or nested more than %d levels deep", maxTreeDepth)
		return nil
	}
	return root
}

// expansion writes aliases out. A short file can stand for one of any size, and so it stops when it has no
// room left.
type expansion struct{ room int }

// scalarKinds are the kinds of YAML's tags. All other scalars are text.
var scalarKinds = map[string]valueKind{"!!null": nullValue, "!!bool": boolValue, "!!int": intValue, "!!float": fractionValue}

func (x *expansion) valueOf(n *yaml.Node, depth int) *value {
	const overhead = 8 // what even an empty value counts for
	v := &value{kind: textValue, at: position{n.Line, n.Column}, text: n.Value}
	if x.room -= overhead + len(n.Value); x.room < 0 || depth > maxTreeDepth {
		x.room = -1
		return v
	}
	switch n.Kind {
	case yaml.AliasNode:
		return x.valueOf(n.Alias, depth)
	case yaml.SequenceNode:
		v.kind = listValue
		for _, item := range n.Content {
			v.items = append(v.items, x.valueOf(item, depth+1))
		}
	case yaml.MappingNode:
		v.kind, v.members = mappingValue, x.membersOf(n, depth)
	default:
		if kind, ok := scalarKinds[n.ShortTag()]; ok {
			v.kind = kind
		}
	}
	return v
}

// membersOf lets the last of equal keys count, also where a merge key (<<) brings them, as the service does.
func (x *expansion) membersOf(n *yaml.Node, depth int) (members []member) {
	index := map[string]int{}
	set := func(more ...member) {
		for _, m := range more {
			if i, again := index[m.key]; again {
				members[i] = m
			} else {
				index[m.key], members = len(members), append(members, m)
			}
		}
	}
	for pair := range slices.Chunk(n.Content, 2) {
		key, v := x.valueOf(pair[0], depth+1), x.valueOf(pair[1], depth+1)
		if pair[0].ShortTag() != "!!merge" || v.kind != mappingValue && v.kind != listValue {
			set(member{key.text, key.at, v})
			continue
		}
		set(v.members...)
		for _, item := range slices.Backward(v.items) {
			set(item.members...)
		}
	}
	return members
}
