// Package baseline is what a check costs without ringlimit around it: one of its own
// tables behind bare TCP with the same batching, behind plain unary gRPC, and behind
// a mesh of unary gRPC nodes. There are no rules to match, no ring, no deadlines, no
// replicas and no failures.
package baseline

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

const partitions = 1024

// Decider decides from memory as an owner does.
type Decider struct {
	table *owner.Table
	rule  *algorithm.Rule
	clock *algorithm.Clock
}

// NewDecider is a decider with a token bucket of so many a second for each name.
func NewDecider(perSecond int64) (*Decider, error) {
	return NewDeciderPer(perSecond, time.Second)
}

// NewDeciderPer returns a decider that allows each name count checks per window.
func NewDeciderPer(count int64, window time.Duration) (*Decider, error) {
	rule, err := algorithm.NewRule(limit.Spec{Algorithm: limit.TokenBucket, Limit: count, Window: window})
	if err != nil {
		return nil, err
	}
	d := &Decider{rule: rule, clock: algorithm.NewClock()}
	d.table = owner.NewTable(owner.Config{Partitions: partitions, Memory: 4 << 30, Now: d.clock.Now})
	for p := range partitions {
		d.table.SetPhase(p, owner.Holding)
	}
	return d, nil
}

// Now is the decider's clock.
func (d *Decider) Now() int64 { return d.clock.Now() }

// Take takes cost of the name's tokens.
func (d *Decider) Take(now int64, name []byte, cost int64, v *limit.Verdict) error {
	id := owner.Seed(1).ID(name)
	call := owner.Call{ID: id, Partition: int(id.Hi % partitions), Charge: algorithm.Charge{Counter: name, Rule: d.rule, Cost: cost}}
	return d.table.Decide(now, &call, v)
}

// A record is a name and its cost and rule, as a check between nodes carries them;
// an answer is the verdict's numbers.

// appendRecord appends a question.
func appendRecord(b []byte, rule algorithm.RuleID, name string) []byte {
	b = binary.LittleEndian.AppendUint64(b, uint64(rule))
	b = binary.AppendUvarint(b, 1) // the cost
	b = binary.AppendUvarint(b, uint64(len(name)))
	return append(b, name...)
}

var errBad = errors.New("a bad frame")

func cutRecord(b []byte) (name []byte, cost int64, rest []byte, err error) {
	if len(b) < 8 {
		return nil, 0, nil, errBad
	}
	units, n := binary.Uvarint(b[8:])
	if n <= 0 {
		return nil, 0, nil, errBad
	}
	b = b[8+n:]
	size, n := binary.Uvarint(b)
	if n <= 0 || size > uint64(len(b)-n) {
		return nil, 0, nil, errBad
	}
	return b[n : n+int(size)], int64(units), b[n+int(size):], nil
}

func appendAnswer(b []byte, v *limit.Verdict) []byte {
	flags := byte(0)
	if v.Allowed {
		flags = 1
	}
	b = append(b, flags)
	for _, n := range [...]int64{v.Limit, v.Remaining, int64(v.RetryAfter), int64(v.ResetAfter)} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return b
}

func cutAnswer(b []byte) (v limit.Verdict, rest []byte, err error) {
	if len(b) == 0 {
		return v, nil, errBad
	}
	v.Allowed = b[0] == 1
	b = b[1:]
	var numbers [4]int64
	for i := range numbers {
		u, n := binary.Uvarint(b)
		if n <= 0 {
			return v, nil, errBad
		}
		numbers[i], b = int64(u), b[n:]
	}
	v.Limit, v.Remaining, v.RetryAfter, v.ResetAfter = numbers[0], numbers[1], time.Duration(numbers[2]), time.Duration(numbers[3])
	return v, b, nil
}

// answer appends the answers to a frame of records.
func (d *Decider) answer(b, records []byte) ([]byte, error) {
	now := d.Now()
	for len(records) > 0 {
		name, cost, rest, err := cutRecord(records)
		if err != nil {
			return b, err
		}
		records = rest
		var v limit.Verdict
		if err := d.Take(now, name, cost, &v); err != nil {
			return b, fmt.Errorf("the table refused %q: %w", name, err)
		}
		b = appendAnswer(b, &v)
	}
	return b, nil
}
