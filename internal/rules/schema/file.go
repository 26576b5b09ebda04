package schema

import (
	"bytes"
	"errors"
	"iter"
	"maps"

	"github.com/ringlimit/ringlimit/internal/rules/document"
)

// MaxSourceBytes is the maximum size of a rule file.
const MaxSourceBytes = 256 << 20

// A Builder collects the entities of one reading of a file. It gets no more entities once there is a problem.
type Builder interface {
	// Add takes an entity, which replaces any earlier entity with that name. It returns the number of bytes that nodes
	// would store, and a problem if they could not store the entity.
	Add(e Entity) (size int, problem string)

	// Listed returns an entry of blocked or exempt that has been added, so that the reader can merge a duplicate into
	// it. A Builder that merges such entries by itself may return false.
	Listed(name EntityName) (ListEntry, bool)

	// Finish is called after the last entity, to check the entities against each other.
	Finish(o *Outline)

	// Canonical returns equal bytes for finished Builders with equal rules.
	Canonical() []byte
}

// ReadFile reads a rule file in YAML or JSON, or a configuration file for Envoy's rate limit service. The argument file
// is the name to use in messages. A file may have to be read in several dialects of YAML, each with a new Builder, so
// ReadFile returns the Builder that has the file's meaning. The error is an *[Error].
func ReadFile[B Builder](file string, data []byte, newBuilder func() B) (B, error) {
	var none B
	d := &dialects{reader: &reader{file: file}, newBuilder: func() Builder { return newBuilder() }}
	if !d.load(data, MaxSourceBytes) {
		return none, d.err()
	}
	b, err := d.chooseAndRead()
	if err != nil {
		return none, err
	}
	return b.(B), nil
}

// ReadTree gives b the entities of a rule file that has already been parsed. The error is an *[Error].
func ReadTree(root *document.Value, b Builder) error {
	return newFileReader(new(reader), b).finishFile(root)
}

// dialects reads one file in as many ways as it takes to find its meaning.
type dialects struct {
	*reader    // has the problems of the first reading
	newBuilder func() Builder
}

// chooseAndRead is the one place that decides which reader a file gets. The scanner reads rule files of every
// size. The other readers take only Envoy's files, and files that would otherwise lose the meaning that an
// earlier release gave them.
func (d *dialects) chooseAndRead() (Builder, error) {
	doc, err := document.Survey(d.source.Text, sectionShapes())
	if errors.Is(err, document.ErrDomainFile) {
		return d.readAsDomain()
	}
	d.json = doc.JSON
	var b Builder
	if err != nil {
		d.reportDocument(err)
	} else {
		b = d.readFile(doc, d.newBuilder())
	}
	if !doc.JSON && !document.IsOverLimit(err) {
		lenient := d.readLenient(doc)
		switch {
		case lenient != nil && (b == nil || !bytes.Equal(b.Canonical(), lenient.Canonical())):
			b = lenient
		case b == nil && !doc.HasSection(): // the key "domain" may be behind syntax that only Envoy's files can use
			b, _ = d.readAsDomain()
		}
	}
	if b == nil {
		b = d.readStandard(doc)
	}
	if b != nil {
		return b, nil
	}
	if mistake := doc.NearJSON(); mistake != nil && err == nil && !d.gaveUp() {
		d.reportDocument(mistake)
	}
	return nil, d.err()
}

func (d *dialects) readAsDomain() (Builder, error) {
	b := d.newBuilder()
	if err := ReadDomainFiles([]DomainFile{{d.file, d.source.Text}}, false, b); err != nil {
		return nil, err
	}
	return b, nil
}

// readLenient returns the rules as the lenient reader sees them, or nil if it adds nothing. It reports no
// problems, because the scanner explains them better.
func (d *dialects) readLenient(doc *document.File) Builder {
	root, warning := doc.ReadLenient()
	if root == nil {
		return nil
	}
	f := newFileReader(&reader{file: d.file, source: d.source}, d.newBuilder())
	f.warnOfSyntax(warning)
	if f.finishFile(root) != nil {
		return nil
	}
	return f.builder
}

// readStandard returns the rules of a file that is valid only as standard YAML, or nil. For example, the other
// readers find the key urn twice in {urn:a: 1, urn:b: 2}.
func (d *dialects) readStandard(doc *document.File) Builder {
	standard := doc.AsStandard()
	if standard == nil {
		return nil
	}
	again := &reader{file: d.file, source: d.source}
	return again.readFile(standard, d.newBuilder())
}

// readFile returns b with the rules of a document that has passed its survey, or reports the problems and returns nil.
func (r *reader) readFile(doc *document.File, b Builder) Builder {
	f := newFileReader(r, b)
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
	if f.finishFile(root) != nil {
		return nil
	}
	return b
}

func (f *fileReader) warnOfSyntax(warnings ...document.Warning) {
	for _, w := range warnings {
		p := Problem{File: f.file, Line: w.At.Line, Column: w.At.Column, Text: w.Text}
		f.syntaxWarnings = append(f.syntaxWarnings, p.String())
	}
}

// finishBuilder lets the builder check the entities against each other, and returns all problems of the file.
func (f *fileReader) finishBuilder() error {
	if f.found == 0 {
		f.builder.Finish(&Outline{SyntaxWarnings: f.syntaxWarnings, file: f})
	}
	if f.found > 0 {
		return f.err()
	}
	return nil
}

// An Outline knows where a file defines its customers, so that a [Builder] can place the problems that only show once all
// entities are known. It refers to the whole file, so do not keep it.
type Outline struct {
	SyntaxWarnings []string
	file           *fileReader
}

// CheckOverrides calls check for each override in the file, with the tier that its customer names. If check returns a
// problem, the file is refused. The field is empty for a problem of the whole override.
func (o *Outline) CheckOverrides(check func(o *Override, tier string) (field, problem string)) {
	for _, c := range o.file.unchecked {
		for i := range c.overrides {
			checked := &c.overrides[i]
			if field, problem := check(checked, c.tier); problem != "" {
				o.file.report(checked.at, checked.Path(c.path, field), "%s", problem)
			}
		}
		if o.file.gaveUp() {
			return
		}
	}
}

// Clients yields the ids of the file's clients, in no particular order.
func (o *Outline) Clients() iter.Seq[string] { return maps.Keys(o.file.keys[ClientEntity]) }

// ClientProblem returns a problem at a client's entry, without refusing the file. It does not show a secret id.
func (o *Outline) ClientProblem(id string, secret bool, text string) Problem {
	path := document.Join("clients", id)
	if secret {
		path = secretPath
	}
	return o.file.problem(o.file.keys[ClientEntity][id], path, "%s", text)
}
