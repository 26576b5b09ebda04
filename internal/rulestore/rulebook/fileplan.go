package rulebook

import (
	"bytes"
	"cmp"
	"errors"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
)

// A filePlan has the writes that put a rule file.
type filePlan struct {
	book   *Book
	file   *rules.Set
	active *rules.Set // the cluster's rules, with the names of the file
	now    time.Time

	differing map[rules.EntityName][]byte // the entities to write, as the file has them
	stored    map[rules.EntityName][]byte // the same, as they will be stored
	labels    map[string]string           // for the name of each stored entity, how messages name it
	result    Applied
}

func (b *Book) planFile(file *rules.Set) (*filePlan, error) {
	p := &filePlan{
		book: b, file: file, active: b.namedAsIn(file), now: b.now(),
		differing: map[rules.EntityName][]byte{}, stored: map[rules.EntityName][]byte{}, labels: map[string]string{},
	}
	for name, body := range file.Entities() {
		if current, _ := p.active.Entity(name); bytes.Equal(current, body) {
			p.result.Unchanged++
			continue
		}
		if err := p.add(name, body); err != nil {
			return nil, withLabels(err, func(string) string { return labelOf(file, name) })
		}
	}
	for name := range p.active.Entities() {
		if _, inFile := file.Entity(name); !inFile {
			p.result.Kept++
		}
	}
	return p, nil
}

// add plans the write of an entity that differs, as [Book.PutEntity] would make it.
func (p *filePlan) add(name rules.EntityName, body []byte) error {
	switch name.Kind {
	case rules.ClientEntity:
		return p.addClient(name)
	case rules.BlockedEntity, rules.ExemptEntity:
		return p.addListEntry(name)
	case rules.RegionsEntity:
		if err := p.book.CheckRegion(p.file); err != nil {
			return err
		}
	}
	p.write(name, body, name)
	return nil
}

func (p *filePlan) addClient(name rules.EntityName) error {
	stored, body, err := p.book.Rules().PlaceClient(name.Name, RequestBody(p.file, name))
	if err != nil {
		return err
	}
	p.write(name, body, append(p.book.entriesOfClient(name.Name), stored)...)
	return nil
}

func (p *filePlan) addListEntry(name rules.EntityName) error {
	entry, _ := p.file.Lists().Entry(name)
	if entry.Expired(p.now) || shortensBan(p.active, name, entry) {
		p.result.Skipped++
		return nil
	}
	set := p.book.Rules()
	entry, err := set.Lists().Place(rules.EntityName{Kind: name.Kind, Name: entry.Name()}, RequestBody(p.file, name))
	if err != nil {
		return err
	}
	stored, body := entry.Entity(name.Kind)
	if shortensBan(set, stored, entry) { // the cluster bans the same IPv6 network by another of its addresses
		p.result.Skipped++
		return nil
	}
	p.write(name, body, stored)
	return nil
}

func shortensBan(set *rules.Set, name rules.EntityName, entry rules.ListEntry) bool {
	current, exists := set.Lists().Entry(name)
	return exists && name.Kind == rules.BlockedEntity && current.Outlasts(entry)
}

// write plans to store an entity of the file with the given body, under each of the stored names.
func (p *filePlan) write(name rules.EntityName, body []byte, stored ...rules.EntityName) {
	label := labelOf(p.file, name)
	p.result.Written = append(p.result.Written, label)
	p.differing[name], _ = p.file.Entity(name)
	for _, as := range stored {
		p.stored[as] = body
		p.labels[as.String()] = label
	}
}

// naming makes an error of the store name the entities as the file does.
func (p *filePlan) naming(err error) error {
	return withLabels(err, func(stored string) string { return cmp.Or(p.labels[stored], stored) })
}

// withLabels puts the entity of each problem into its Field, and that field into its Text. label gets the problem's
// File. The positions are dropped, because they are those of a body that the caller has never seen.
func withLabels(err error, label func(string) string) error {
	bad, isBad := errors.AsType[*rules.Error](err)
	if !isBad {
		return err
	}
	labeled := &rules.Error{More: bad.More}
	for _, p := range bad.Problems {
		text := p.Text
		if p.Field != "" {
			text = p.Field + ": " + text
		}
		labeled.Problems = append(labeled.Problems, rules.Problem{File: "body", Line: 1, Column: 1, Field: label(p.File), Text: text})
	}
	return labeled
}
