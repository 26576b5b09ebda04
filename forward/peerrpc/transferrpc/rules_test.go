package transferrpc

import (
	"errors"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

func both(rules ...*algorithm.Rule) *transfer.Replicate {
	m := &transfer.Replicate{}
	for _, rule := range rules {
		m.Batches = append(m.Batches, replicate(rule).Batches...)
	}
	return m
}

// A rule goes over a stream with its first counter, and not again, however the
// rules alternate.
func TestRuleTravelsOnce(t *testing.T) {
	a, b, c := bucket(t, 1), bucket(t, 2), bucket(t, 3)
	p, u := newEncoder(), newDecoder(stranger())
	for _, step := range []struct {
		m    *transfer.Replicate
		want []*algorithm.Rule
	}{
		{both(a, b, a, b), []*algorithm.Rule{a, b}},
		{both(b, a), nil},
		{both(a, c, mustRule(t, a.Spec)), []*algorithm.Rule{c}},
	} {
		l := mustEncode(t, p, step.m)
		if len(l.Rules) != len(step.want) {
			t.Fatalf("%d rules travel, want %d", len(l.Rules), len(step.want))
		}
		for i, rule := range step.want {
			if string(l.Rules[i]) != string(algorithm.EncodeSpec(rule.Spec)) || l.RuleIds[i] != uint64(rule.ID()) {
				t.Errorf("rule %d is %s", i, l.Rules[i])
			}
		}
		same(t, mustDecode(t, u, travel(t, l)), step.m)
	}
}

// What a rule is cannot be said twice.
func TestRuleStaysWhatItWas(t *testing.T) {
	rule := bucket(t, 1)
	u := newDecoder(stranger())
	l := mustEncode(t, newEncoder(), replicate(rule))
	mustDecode(t, u, l)
	mustDecode(t, u, mustEncode(t, newEncoder(), replicate(bucket(t, 2)))) // another is the latest
	l.Rules[0] = []byte("{}")
	same(t, mustDecode(t, u, l), replicate(rule))
}

// Another stream knows nothing of the first.
func TestRuleTravelsOnEachStream(t *testing.T) {
	rule := bucket(t, 1)
	for range 2 {
		l := mustEncode(t, newEncoder(), replicate(rule))
		same(t, mustDecode(t, newDecoder(stranger()), travel(t, l)), replicate(rule))
	}
}

// A rule that the stream has not defined may be one that this node knows.
func TestRuleOfTheNodeServes(t *testing.T) {
	rule := bucket(t, 1)
	l := mustEncode(t, newEncoder(), replicate(rule))
	l.RuleIds, l.Rules = nil, nil
	if _, err := newDecoder(stranger()).decode(travel(t, l)); err == nil || !strings.Contains(err.Error(), "has not defined") {
		t.Errorf("a rule that nobody knows: %v", err)
	}
	cfg := stranger()
	cfg.Rule = func(id algorithm.RuleID) *algorithm.Rule {
		if id == rule.ID() {
			return rule
		}
		return nil
	}
	m := mustDecode(t, newDecoder(cfg), travel(t, l))
	if got := entries(m)[0].Rule; got != rule {
		t.Errorf("the rule is %p, want the node's own %p", got, rule)
	}
	// It also spares the reading of one that is named.
	m = mustDecode(t, newDecoder(cfg), travel(t, mustEncode(t, newEncoder(), replicate(rule))))
	if got := entries(m)[0].Rule; got != rule {
		t.Errorf("the rule is %p, want the node's own %p", got, rule)
	}
}

// A rule that only a later version can read makes its own counters useless, and
// no others. A table says so when it is to import them.
func TestUnreadableRuleCostsItsCounters(t *testing.T) {
	later, known := bucket(t, 1), bucket(t, 2)
	for what, spec := range map[string]string{
		"a later version's": `{"algorithm":"token_bucket","limit":1,"window":60000000000,"new":1}`,
		"an unknown zone's": `{"algorithm":"fixed_window","limit":1,"calendar":"day","timezone":"Mars/Base"}`,
		"a long one":        `{"algorithm":"` + strings.Repeat("x", algorithm.MaxSpecBytes) + `"}`,
	} {
		p, u := newEncoder(), newDecoder(stranger())
		m := &transfer.Replicate{Batches: []transfer.Batch{{Partition: 3, Chunk: transfer.Chunk{
			Entries: []owner.Entry{counter(3, "a", later), counter(3, "b", known), counter(3, "c", later)},
		}}}}
		l := mustEncode(t, p, m)
		l.Rules[0] = []byte(spec)
		got := entries(mustDecode(t, u, travel(t, l)))
		if got[0].Rule != nil || got[1].Rule == nil || got[1].Rule.ID() != known.ID() || got[2].Rule != nil {
			t.Errorf("%s: rules %v, %v, %v", what, got[0].Rule, got[1].Rule, got[2].Rule)
		}
		table := owner.NewTable(owner.Config{Partitions: partitions})
		table.SetPhase(3, owner.Acquiring)
		err := table.Import(3, start, []owner.Entry{*got[0], *got[1], *got[2]})
		if n, _ := table.Size(3); err == nil || n != 1 {
			t.Errorf("%s: the table has %d counters and says %v", what, n, err)
		}
	}
}

// A peer that never forgets its rules cannot make this node keep any number of them.
func TestStreamNamesSoManyRules(t *testing.T) {
	last, more := bucket(t, 1), bucket(t, 2)
	u := newDecoder(stranger())
	for i := range algorithm.RuleID(maxRules - 1) {
		u.rules[i] = nil
	}
	same(t, mustDecode(t, u, travel(t, mustEncode(t, newEncoder(), replicate(last)))), replicate(last))
	if _, err := u.decode(travel(t, mustEncode(t, newEncoder(), replicate(more)))); !errors.Is(err, errTooManyRules) {
		t.Errorf("decode: %v, want errTooManyRules", err)
	}
}

func TestBothEndsForgetTheirRules(t *testing.T) {
	old, next := bucket(t, 1), bucket(t, 2)
	p, u := newEncoder(), newDecoder(stranger())
	mustDecode(t, u, travel(t, mustEncode(t, p, replicate(old))))
	for i := range algorithm.RuleID(keptRules - 1) {
		p.rules[i], u.rules[i] = struct{}{}, nil
	}
	mustEncode(t, p, replicate(next))
	p.forget() // the message was not sent, so the next message has to tell the receiver

	for _, rule := range []*algorithm.Rule{next, old, next} {
		same(t, mustDecode(t, u, travel(t, mustEncode(t, p, replicate(rule)))), replicate(rule))
	}
	if len(p.rules) != 2 || len(u.rules) != 2 {
		t.Errorf("the sender has %d rules and the receiver %d, want 2", len(p.rules), len(u.rules))
	}
}

// The rules of a message that is not sent are yet to travel.
func TestRulesOfALargeMessageAreNotSent(t *testing.T) {
	rule := bucket(t, 1)
	p := newEncoder()
	large := replicate(rule)
	long := counter(3, strings.Repeat("x", maxName-8), rule)
	for range maxCounters/maxName + 2 {
		large.Batches[0].Chunk.Entries = append(large.Batches[0].Chunk.Entries, long)
	}
	if _, err := p.encode(large); !errors.Is(err, errTooLarge) {
		t.Fatalf("%v, want errTooLarge", err)
	}
	l := mustEncode(t, p, replicate(rule))
	same(t, mustDecode(t, newDecoder(stranger()), travel(t, l)), replicate(rule))
}
