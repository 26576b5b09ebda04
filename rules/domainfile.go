package rules

import (
	"bytes"

	"github.com/ringlimit/ringlimit/internal/rules/document"
)

// MaxDomainFileBytes is the maximum size of a configuration file for Envoy's rate limit service.
const MaxDomainFileBytes = 32 << 20

// File is the content of a file, with the name to use in error messages.
type File struct {
	Name string
	Data []byte
}

// ParseDomains parses and compiles configuration files for Envoy's rate limit service. Each file
// defines one domain. If merge is true, several files may add top-level entries to the same domain, in
// the order given. The error is an *[Error].
func ParseDomains(files []File, merge bool) (*Set, error) {
	r := new(reader)
	var drafts []*entityDraft
	byName, firstIn := map[string]*entityDraft{}, map[string]string{}
	size := 0
	for _, f := range files {
		size += len(f.Data)
	}
	documents := document.NewDomainReader(MaxDomainFileBytes, size, r.warn)
	for _, f := range files {
		if r.gaveUp() || len(drafts) > MaxDomains || documents.IsFull() {
			break
		}
		r.file = f.Name
		root := r.parseDomainFile(f.Data, documents)
		name := r.nameOfDomain(root)
		switch {
		case name == nil:
			continue
		case byName[name.Text] == nil:
			byName[name.Text], firstIn[name.Text] = &entityDraft{name: EntityName{DomainEntity, name.Text}}, f.Name
			drafts = append(drafts, byName[name.Text])
		case !merge:
			r.report(name.At, "domain", "%s is also the domain of %s; each domain must be in a single file", name.Describe(), firstIn[name.Text])
			continue
		}
		r.readDomain(byName[name.Text], root)
	}
	if len(drafts) > MaxDomains {
		r.report(document.Position{}, "", "is one domain too many; at most %d are allowed", MaxDomains)
	}
	return r.compileAll(drafts)
}

// compileAll makes a Set of the drafts, if there are no problems.
func (r *reader) compileAll(drafts []*entityDraft) (*Set, error) {
	f := newFileReader(r)
	for _, ed := range drafts {
		f.add(ed)
	}
	return f.link()
}

// nameOfDomain returns the field that names a file's domain, or reports why there is none.
func (r *reader) nameOfDomain(root *document.Value) *document.Value {
	if root == nil {
		return nil
	}
	name := root.Member("domain")
	if name == nil || name.Kind == document.Null {
		r.report(root.At, "domain", "is missing; a domain file looks like %s", domainExample)
		return nil
	}
	if problem := (EntityName{DomainEntity, r.scalar(name, "domain")}).problem(); problem != "" {
		r.report(name.At, "domain", "%s", problem)
		return nil
	}
	return name
}

// parseDomainFile returns the root of the file's first document, or reports why there is none.
func (r *reader) parseDomainFile(data []byte, files *document.DomainReader) *document.Value {
	if !r.load(data, MaxDomainFileBytes) {
		return nil
	}
	text := r.source.Text
	if !bytes.Contains(text, []byte("descriptors")) { // it has strayed into the folder, and may be a secret
		r.source = document.Source{}
	}
	root, err := files.Read(text)
	switch {
	case err != nil:
		r.reportDocument(err)
	case root == nil:
		r.report(document.Position{}, "", "is empty; a domain file looks like %s", domainExample)
	}
	return root
}
