package traffic

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/dustin/go-humanize"

	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
)

// A Checker takes one token of a key. It returns an error if it gets no verdict in time.
type Checker func(key string) (Outcome, error)

// An Outcome is the verdict that a check got.
type Outcome int

const (
	Allowed  Outcome = iota // by the counter's owner
	Denied                  // by the counter's owner, or from a cache of its denials
	FellBack                // the owner did not answer within the nodes' timeout
)

// OutcomeOf classifies the result of a check through the Go client or a node.
func OutcomeOf(v limit.Verdict, err error) (Outcome, error) {
	switch {
	case err != nil:
		return 0, err
	case v.Source == limit.SourceFallback:
		return FellBack, nil
	case !v.Allowed:
		return Denied, nil
	case !verdicts.ByOwner(v.Source):
		return 0, errors.New("no rule applies to the key")
	}
	return Allowed, nil
}

// A Tally counts checks by how they ended. Every check of a workload should be allowed.
type Tally struct {
	Allowed, Denied, FellBack, Failed int64
	FirstError                        error
}

func (t *Tally) Count(o Outcome, err error) {
	switch {
	case err != nil:
		t.Failed++
		t.FirstError = cmp.Or(t.FirstError, err)
	case o == Allowed:
		t.Allowed++
	case o == Denied:
		t.Denied++
	default:
		t.FellBack++
	}
}

func (t *Tally) Add(other Tally) {
	t.Allowed += other.Allowed
	t.Denied += other.Denied
	t.FellBack += other.FellBack
	t.Failed += other.Failed
	t.FirstError = cmp.Or(t.FirstError, other.FirstError)
}

// Confirm takes the number of checks that the owners say they allowed. Any others fell back.
func (t *Tally) Confirm(byOwners int64) {
	unconfirmed := max(0, t.Allowed-byOwners)
	t.Allowed -= unconfirmed
	t.FellBack += unconfirmed
}

func (t Tally) Missed() int64 { return t.Denied + t.FellBack + t.Failed }

func (t Tally) Total() int64 { return t.Allowed + t.Missed() }

// Valid reports whether at most 1% of the checks were missed. Such checks cost more or less than others.
func (t Tally) Valid() bool { return t.Missed()*100 <= t.Total() }

func (t Tally) String() string {
	text := fmt.Sprintf("of %s checks, %s were denied, %s fell back, and %s failed or timed out",
		humanize.Comma(t.Total()), humanize.Comma(t.Denied), humanize.Comma(t.FellBack), humanize.Comma(t.Failed))
	if t.FirstError != nil {
		text += fmt.Sprintf(" (%v)", t.FirstError)
	}
	return text
}
