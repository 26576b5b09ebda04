package schema

import (
	"cmp"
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
}

// ReadFile gives b the entities of a rule file in YAML or JSON, or of a configuration file for Envoy's rate limit
// service. The argument file is the name to use in messages. The error is an *[Error].
func ReadFile(file string, data []byte, b Builder) error {
	f := newFileReader(&reader{file: file}, b)
	if !f.load(data, MaxSourceBytes) {
		return f.err()
	}
	text := f.source.Text
	meantAsJSON, jsonErr := document.CheckJSON(text) // with a mistake such as a trailing comma, it may still be YAML
	f.json = meantAsJSON && jsonErr == nil
	doc := &document.File{Sections: sectionShapes(), Take: f.take, Warn: f.warnOfSyntax}
	err := f.readDocument(doc)
	f.allowEmpty = doc.Wrapped
	switch {
	case errors.Is(err, document.ErrDomainFile):
		return ReadDomainFiles([]DomainFile{{file, text}}, false, b)
	case errors.Is(err, errGaveUp):
	case err != nil:
		f.reportDocument(cmp.Or(jsonErr, err))
	case doc.Root == nil: // more likely a mistake than the wish to limit nothing
		f.report(document.Position{}, "", "is empty; a rule file looks like %s", fileExample)
	case f.finishFile(doc.Root) == nil:
		return nil
	case jsonErr != nil: // it may be the cause of the other problems
		f.reportDocument(jsonErr)
	}
	return f.err()
}

// readDocument reads the source. It checks the counts of a large file first, so that a file far over a limit costs
// little more memory than its text.
func (f *fileReader) readDocument(doc *document.File) error {
	read := (*document.File).ReadYAML
	if f.json {
		read = (*document.File).ReadJSON
	}
	const largeBytes = 16 << 20
	if len(f.source.Text) > largeBytes {
		survey := &document.File{
			Sections: doc.Sections,
			Take:     func(string, document.Member) error { return nil },
			Warn:     func(document.Position, string) {},
		}
		if err := read(survey, f.source.Text); err != nil {
			return err
		}
	}
	return read(doc, f.source.Text)
}

// maxSyntaxWarnings keeps a generated file, which repeats its mistake in each entry, from flooding the log.
const maxSyntaxWarnings = 10

func (f *fileReader) warnOfSyntax(at document.Position, text string) {
	if len(f.syntaxWarnings) < maxSyntaxWarnings {
		p := Problem{File: f.file, Line: at.Line, Column: at.Column, Text: text}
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
