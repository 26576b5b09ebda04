package backup

import (
	"encoding/json"
	"io"
	"slices"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/upgrade"
)

// maxID is the length of the longest Header.ID.
const maxID = 64

// Contents is a backup without its counters.
type Contents struct {
	Header
	Rules    map[rules.EntityName][]byte // including the raises
	Counters int                         // how many there are
	Partial  string                      // why counters may be missing; empty if the backup is complete
}

// Read reads and checks a whole backup. It keeps no counters, so its memory does not grow with their number. Unless
// reading fails, the error is a *[FileError].
func Read(from io.Reader) (*Contents, error) {
	r, err := newFrameReader(from)
	if err != nil {
		return nil, err
	}
	c := &Contents{Rules: map[rules.EntityName][]byte{}}
	if c.Header, err = readHeader(r); err != nil {
		return nil, err
	}
	for _, raise := range slices.Concat(c.Raises, c.RaisesForEveryone) {
		raise.Everyone = raise.Client+raise.Account+raise.IP == "" // after a rollback, version 0.7.0 saves it without the field
		name, body := raise.Entity()
		c.Rules[name] = body
	}
	ruleBytes := 0
	for {
		kind, content, err := r.next()
		if err == io.EOF {
			return c, nil
		}
		if err != nil {
			return nil, err
		}
		switch kind {
		case ruleFrame:
			ruleBytes += len(content)
			err = c.addRule(content)
		case countersFrame:
			err = c.addCounters(content)
		case partialFrame:
			c.Partial = reasonIn(content)
		default:
			err = damaged("it has a part of an unknown kind")
		}
		if err != nil {
			return nil, err
		}
		if len(c.Rules) > live.MaxEntries || ruleBytes > live.MaxBytes {
			return nil, damaged("it has more rules than a cluster can store")
		}
	}
}

func readHeader(r *frameReader) (h Header, err error) {
	kind, content, err := r.next()
	if err != nil && err != io.EOF {
		return h, err
	}
	if kind != headerFrame || json.Unmarshal(content, &h) != nil || h.ID == "" || len(h.ID) > maxID {
		return h, damaged("its header is invalid")
	}
	names, err := customer.ParseNames(h.Names)
	if err != nil || (names == rules.PlainNames) != (h.Naming == nil) {
		return h, damaged("its header is invalid")
	}
	h.Names = names.String()
	return h, nil
}

func (c *Contents) addRule(content []byte) error {
	kind, rest, hasKind := cutField(content)
	name, body, hasName := cutField(rest)
	if !hasKind || !hasName || len(body) == 0 {
		return damaged("a rule is cut short")
	}
	c.Rules[rules.EntityName{Kind: rules.EntityKind(kind), Name: string(name)}] = upgrade.RevealAsync(body)
	return nil
}

func (c *Contents) addCounters(content []byte) error {
	block, err := DecodeBlock(content)
	c.Counters += len(block.Entries)
	return err
}

// ReadCounters calls visit with each block of a backup, until visit returns an error. The checksum comes last, so
// check the backup with [Read] first.
func ReadCounters(from io.Reader, visit func(Block) error) error {
	r, err := newFrameReader(from)
	if err != nil {
		return err
	}
	for {
		kind, content, err := r.next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if kind != countersFrame {
			continue
		}
		block, err := DecodeBlock(content)
		if err != nil {
			return err
		}
		if err := visit(block); err != nil {
			return err
		}
	}
}
