package peerrpc

import (
	"errors"
	"math"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// asking is a frame of these records.
func asking(records []byte) *peerpb.Frame { return &peerpb.Frame{Id: 1, Records: records} }

func newTestDecider(cfg *ServerConfig) *frameDecider {
	d := newFrameDecider(cfg, newLateAnswers())
	return &d
}

// ask frames the records, has them decided and reads the answers.
func ask(t *testing.T, cfg ServerConfig, records ...record) []answer {
	t.Helper()
	var frame []byte
	for i := range records {
		frame = appendRecord(frame, &records[i])
	}
	d := newTestDecider(&cfg)
	reply, _, err := d.decide(asking(frame), nil)
	if err != nil {
		t.Fatal(err)
	}
	answers := make([]answer, len(records))
	for i := range answers {
		if reply, err = cutAnswer(reply, &answers[i]); err != nil {
			t.Fatal(err)
		}
	}
	return answers
}

// One frame: each record is answered in its place, whatever its neighbours are.
func TestAnswersComeInOrder(t *testing.T) {
	table, rule := holding(testPartitions), tokens(t, 5)
	table.Learn(rule)
	elsewhere := owner.Seed(1).ID([]byte("elsewhere"))
	table.SetPhase(partitionOf(elsewhere.Hi), owner.None)
	take := func(name string, cost int64) record { return record{rule: rule.ID(), cost: cost, name: []byte(name)} }
	unknown := take("k", 1)
	unknown.rule++
	got := ask(t, serverConfig("owner", table),
		take("k", 3), unknown, take("elsewhere", 1), take("k", 3), take("k", 0), take("", 1),
		record{mode: 3, rule: rule.ID(), cost: 1, name: []byte("k")}, take("k", 2))
	for i, want := range []struct {
		allowed   bool
		remaining int64
		err       error
	}{
		{allowed: true, remaining: 2}, {err: forward.ErrUnknownRule}, {err: owner.ErrNotHolder}, {remaining: 2},
		{err: forward.ErrRejected}, {err: forward.ErrRejected}, {err: forward.ErrRejected}, {allowed: true},
	} {
		a := got[i]
		if a.Verdict.Allowed != want.allowed || a.Verdict.Remaining != want.remaining || !errors.Is(a.Err, want.err) {
			t.Errorf("answer %d: %+v, want %+v", i, a, want)
		}
	}
	var n *transfer.NotMine
	if !errors.As(got[2].Err, &n) || n.Hint != "other" || n.Ring != 7 {
		t.Errorf("not mine: %v", got[2].Err)
	}
}

// A frame with a fault anywhere counts nothing.
func TestBadFrameCountsNothing(t *testing.T) {
	table, rule := holding(testPartitions), tokens(t, 5)
	table.Learn(rule)
	cfg := serverConfig("owner", table)
	good := appendRecord(nil, &record{rule: rule.ID(), cost: 1, name: []byte("k")})
	var crowd []byte
	for range maxRecords + 1 {
		crowd = append(crowd, good...)
	}
	for what, frame := range map[string][]byte{
		"cut short": append(good, good[:len(good)-1]...), "empty": nil, "too many": crowd, "flags": {0xff, 0, 0, 0, 0, 0, 0, 0, 0, 1, 1, 'k'},
	} {
		d := newTestDecider(&cfg)
		if _, _, err := d.decide(asking(frame), nil); !errors.Is(err, errBadFrame) {
			t.Errorf("%s: %v", what, err)
		}
	}
	if n := table.Stats().Counters; n != 0 {
		t.Errorf("%d counters", n)
	}
}

func TestOwnerLearnsRules(t *testing.T) {
	table, rule := holding(testPartitions), tokens(t, 5)
	body := algorithm.EncodeSpec(rule.Spec)
	for what, c := range map[string]record{
		"not JSON":        {rule: rule.ID(), body: []byte("{")},
		"not a rule":      {rule: rule.ID(), body: algorithm.EncodeSpec(limit.Spec{})},
		"another rule":    {rule: rule.ID(), body: algorithm.EncodeSpec(tokens(t, 6).Spec)},
		"another rule id": {rule: rule.ID() + 1, body: body},
		"an empty body":   {rule: rule.ID(), body: []byte{}},
	} {
		c.cost, c.name = 1, []byte("k")
		if a := ask(t, serverConfig("owner", table), c)[0]; a.Err != forward.ErrRejected {
			t.Errorf("%s: %+v", what, a)
		}
	}
	if table.Rule(rule.ID()) != nil {
		t.Fatal("a rejected rule was learned")
	}
	a := ask(t, serverConfig("owner", table), record{rule: rule.ID(), cost: 1, name: []byte("k"), body: body})[0]
	if !a.Verdict.Allowed || a.Err != nil || table.Rule(rule.ID()) == nil {
		t.Errorf("%+v", a)
	}
}

// Rules are learned with the counters that need them: not for another node's
// counters, nor from a frame that is none.
func TestOwnerLearnsNoMoreThanItNeeds(t *testing.T) {
	table, rule := owner.NewTable(owner.Config{Partitions: testPartitions, Now: wall}), tokens(t, 5)
	r := record{rule: rule.ID(), cost: 1, name: []byte("k"), body: algorithm.EncodeSpec(rule.Spec)}
	if a := ask(t, serverConfig("owner", table), r)[0]; !errors.Is(a.Err, owner.ErrNotHolder) || table.Rule(rule.ID()) != nil {
		t.Errorf("another node's counter: %+v, learned %v", a, table.Rule(rule.ID()))
	}
	table = holding(testPartitions)
	cfg := serverConfig("owner", table)
	d := newTestDecider(&cfg)
	if _, _, err := d.decide(asking(append(appendRecord(nil, &r), 0xff)), nil); !errors.Is(err, errBadFrame) || table.Rule(rule.ID()) != nil {
		t.Errorf("a bad frame: %v, learned %v", err, table.Rule(rule.ID()))
	}
}

// Each customer may have a rule of its own, so a stream may bring any number of rules. It remembers only some.
func TestStreamBringsManyRules(t *testing.T) {
	cfg := serverConfig("owner", holding(testPartitions))
	d := newTestDecider(&cfg)
	for n := range int64(maxBrought + 10) {
		rule := tokens(t, 1_000+n)
		frame := appendRecord(nil, &record{rule: rule.ID(), cost: 1, name: []byte("k"), body: algorithm.EncodeSpec(rule.Spec)})
		reply, _, err := d.decide(asking(frame), nil)
		if err != nil {
			t.Fatal(err)
		}
		var a answer
		if _, err := cutAnswer(reply, &a); err != nil || a.Err != nil || a.Verdict.Limit != rule.Limit {
			t.Fatalf("rule %d: %+v, %v", n, a, err)
		}
	}
	if len(d.brought) > maxBrought {
		t.Errorf("the stream remembers %d rules", len(d.brought))
	}
}

// longestHint makes the largest answers.
func longestHint(int) (membership.NodeID, uint64) {
	return membership.NodeID(strings.Repeat("n", maxHint)), math.MaxUint64
}

// manyRecords is a full frame of checks.
func manyRecords(rule *algorithm.Rule) (frame []byte) {
	for range maxRecords {
		frame = appendRecord(frame, &record{rule: rule.ID(), cost: 1, name: []byte("k")})
	}
	return frame
}

// The largest reply fits what the caller accepts.
func TestLargestReply(t *testing.T) {
	table, rule := owner.NewTable(owner.Config{Partitions: testPartitions, Now: wall}), tokens(t, 5)
	table.Learn(rule)
	cfg := serverConfig("owner", table)
	cfg.Decider = hinting(table, longestHint)
	frame := manyRecords(rule)
	d := newTestDecider(&cfg)
	reply, _, err := d.decide(asking(frame), nil)
	if size := proto.Size(&peerpb.Frame{Id: math.MaxUint64, Records: reply}); err != nil || size > maxReply || len(frame) > frameBytes {
		t.Errorf("%d bytes, %v; the caller takes %d", size, err, maxReply)
	}
}

func TestModes(t *testing.T) {
	table, rule := holding(testPartitions), tokens(t, 5)
	table.Learn(rule)
	r := record{rule: rule.ID(), cost: 2, name: []byte("k")}
	peek, refund := r, r
	peek.mode, refund.mode = algorithm.Peek, algorithm.Refund
	got := ask(t, serverConfig("owner", table), r, peek, refund, peek)
	for i, remaining := range []int64{3, 3, 5, 5} {
		if a := got[i]; !a.Verdict.Allowed || a.Verdict.Remaining != remaining {
			t.Errorf("answer %d: %+v, want %d left", i, a, remaining)
		}
	}
}

// After the first frame a frameDecider needs no memory but for what the table needs.
func TestDecidingDoesNotAllocate(t *testing.T) {
	table, rule := holding(testPartitions), tokens(t, 1e9)
	table.Learn(rule)
	cfg := serverConfig("owner", table)
	var frame, reply []byte
	for range 64 {
		frame = appendRecord(frame, &record{rule: rule.ID(), cost: 1, name: []byte("k")})
	}
	d := newTestDecider(&cfg)
	n := testing.AllocsPerRun(100, func() {
		var err error
		if reply, _, err = d.decide(asking(frame), reply[:0]); err != nil {
			t.Error(err)
		}
	})
	if n >= 1 {
		t.Errorf("%v allocations a frame", n)
	}
}
