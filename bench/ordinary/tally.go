package main

import (
	"cmp"
	"fmt"
)

// A checker takes one token of a key. It returns an error if it gets no verdict in time.
type checker func(key string) (outcome, error)

type outcome int

const (
	allowed  outcome = iota // by the counter's owner
	denied                  // by the counter's owner, or from a cache of its denials
	fellBack                // the owner did not answer within the nodes' timeout
)

// A tally counts checks by how they ended. Every check of a workload should be allowed.
type tally struct {
	allowed, denied, fellBack, failed int64
	firstError                        error
}

func (t *tally) count(o outcome, err error) {
	switch {
	case err != nil:
		t.failed++
		t.firstError = cmp.Or(t.firstError, err)
	case o == allowed:
		t.allowed++
	case o == denied:
		t.denied++
	default:
		t.fellBack++
	}
}

func (t *tally) add(other tally) {
	t.allowed += other.allowed
	t.denied += other.denied
	t.fellBack += other.fellBack
	t.failed += other.failed
	t.firstError = cmp.Or(t.firstError, other.firstError)
}

// confirm takes the number of checks that the owners say they allowed. Any others fell back.
func (t *tally) confirm(byOwners int64) {
	unconfirmed := max(0, t.allowed-byOwners)
	t.allowed -= unconfirmed
	t.fellBack += unconfirmed
}

func (t tally) missed() int64 { return t.denied + t.fellBack + t.failed }

func (t tally) total() int64 { return t.allowed + t.missed() }

// valid reports whether at most 1% of the checks were missed. Such checks cost more or less than others.
func (t tally) valid() bool { return t.missed()*100 <= t.total() }

func (t tally) String() string {
	text := fmt.Sprintf("of %s checks, %s were denied, %s fell back, and %s failed or timed out",
		thousands(t.total()), thousands(t.denied), thousands(t.fellBack), thousands(t.failed))
	if t.firstError != nil {
		text += fmt.Sprintf(" (%v)", t.firstError)
	}
	return text
}
