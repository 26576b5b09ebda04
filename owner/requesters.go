package owner

import (
	"math"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// Holds have no replica. Their requesters say what they hold: to the node that takes a partition over, and once a second,
// which mends what lost messages have left. The requester has the last word, or its death.

// Hold is a hold of one counter on its way to another node.
type Hold struct {
	Requester, Serial uint64
	State             HoldState
	// The rest is empty for one that is Settled.
	ID    ID     // follows from the name; it does not travel
	Name  []byte // read-only
	Rule  *algorithm.Rule
	Units int64
	Age   time.Duration
}

// ExportHolds returns all holds of a partition that this node decides for, or has released.
func (t *Table) ExportHolds(partition int, now int64) []Hold {
	p := &t.partitions[partition]
	p.mu.Lock()
	defer p.mu.Unlock()
	return t.exportHolds(p, now)
}

// exportHolds is ExportHolds for a caller that has locked the partition.
func (t *Table) exportHolds(p *partition, now int64) (all []Hold) {
	if p.holds == nil {
		return nil
	}
	for id, by := range p.holds.requesters {
		for serial, h := range by.running.m {
			at, _ := p.find(h.id)
			s := at.slot()
			all = append(all, Hold{id, serial, h.state, h.id, t.prefixes.nameOf(at.seg, s), t.rules.at(s.rule.number()), h.Units, time.Duration(max(0, now-h.At))})
		}
	}
	for id, by := range p.holds.requesters { // last, for a message that has no room for all
		for _, settled := range by.settled {
			for serial := range settled.all {
				all = append(all, Hold{Requester: id, Serial: serial, State: Settled})
			}
		}
	}
	return all
}

// ImportHolds merges holds into a partition that is acquired or held. It may be repeated, and in any order: the
// result has all that any of them has.
func (t *Table) ImportHolds(partition int, now int64, all []Hold) {
	p := &t.partitions[partition]
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.phase != Acquiring && p.phase != Holding {
		return
	}
	for i := range all {
		t.importHold(p, now, &all[i])
	}
	if p.holds != nil {
		p.holds.since = now
	}
}

func (t *Table) importHold(p *partition, now int64, h *Hold) {
	by := t.requester(p, now, h.Requester)
	had, known := by.running.m[h.Serial]
	if known && (had.state > h.State || had.state == h.State && had.Units >= h.Units) || by.hasSettled(h.Serial) {
		return
	}
	if known {
		t.strike(p, by, h.Serial, &had)
	}
	if h.State == Settled {
		by.noteSettled(h.Serial)
		return
	}
	if s, err := t.slotFor(p, now, &Call{ID: h.ID, Charge: algorithm.Charge{Counter: h.Name, Rule: h.Rule}}, beyondBound); err == nil {
		t.allowOverdraft(p, s, now, h.Units)
		p.audited = p.audited && h.Rule.Scope != limit.ScopeGlobal
		rule := t.rules.at(s.rule.number())
		held := rule.Adopted(p.state(s, rule), now, now-int64(h.Age), h.Units)
		t.enter(p, by, h.Serial, hold{held, h.ID, h.State})
	}
}

// HoldSum stands for the holds that a requester has in a partition, up to a serial. Later ones come and go too fast
// to be compared.
type HoldSum struct {
	Partition int
	UpTo, Sum uint64
	Behind    bool // a Settle has had no answer for a while, and will come again
}

// SumOf is what a hold adds to a HoldSum.
func SumOf(serial uint64) uint64 {
	x := (serial + 1) * 0x9e3779b97f4a7c15
	return (x ^ x>>29) * 0xbf58476d1ce4e5b9
}

// CompareHolds returns the partitions that this node decides for, and in which it has other holds of a requester
// than the sums say. The requester has none in partitions without a sum.
func (t *Table) CompareHolds(now int64, requester uint64, sums []HoldSum) (differing []int) {
	said := make(map[int]HoldSum, len(sums))
	for _, s := range sums {
		said[s.Partition] = s
	}
	for i := range t.partitions {
		s, named := said[i]
		if !named {
			s.UpTo = math.MaxUint64
		}
		if t.differs(&t.partitions[i], now, requester, s) {
			differing = append(differing, i)
		}
	}
	return differing
}

func (t *Table) differs(p *partition, now int64, requester uint64, s HoldSum) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.phase != Holding {
		return false
	}
	if p.holds == nil || p.holds.requesters[requester] == nil {
		return s.Sum != 0
	}
	by := p.holds.requesters[requester]
	if !s.Behind {
		by.forgetSettled(now)
	}
	var sum uint64
	for serial, h := range by.running.m {
		if h.state == Doubtful {
			return true
		}
		if serial <= s.UpTo {
			sum += SumOf(serial)
		}
	}
	return sum != s.Sum
}

// RepeatSettle is how long a requester repeats a Settle that has no answer.
const RepeatSettle = time.Minute

// forgetSettled forgets the holds that were settled before the requester's previous sums. It has had the answers.
func (by *requester) forgetSettled(now int64) {
	if now-by.turned >= int64(time.Second/2) { // else two sets of sums have met on their way
		by.settled, by.turned = [2]serials{1: by.settled[0]}, now
	}
}

// HoldList is all that a requester has in a partition.
type HoldList struct {
	Partition int
	Last      uint64 // the latest serial that it has used; 0: the list is cut short
	Holds     []Hold
}

// Reconcile takes a requester's word for what it holds: it strikes what the list lacks, and adds what it lacks itself,
// beyond the limit if need be. What is doubtful to the requester stays as it is.
func (t *Table) Reconcile(now int64, requester uint64, list *HoldList) {
	if !t.has(list.Partition) {
		return
	}
	p := &t.partitions[list.Partition]
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.phase != Holding {
		return
	}
	listed := make(map[uint64]bool, len(list.Holds))
	for _, h := range list.Holds {
		if listed[h.Serial], h.Requester = true, requester; h.State == Running {
			t.importHold(p, now, &h)
		}
	}
	by := t.requester(p, now, requester)
	for serial, h := range by.running.m {
		if serial <= list.Last && !listed[serial] {
			t.strike(p, by, serial, &h)
			t.struck.Add(1)
		}
	}
}

// Silence says when a requester was last heard of, and after how much silence its holds end. It is called under a
// partition's lock.
type Silence func(requester uint64) (heard int64, patience time.Duration)

// TendHolds lets long holds fade, and ends those of requesters that are gone. Until it is called they count on.
// It also ends the claims that have expired, and wakes the waiters that fit.
func (t *Table) TendHolds(now int64, silence Silence) {
	if !t.HasHolds() {
		return
	}
	for i := range t.partitions {
		p := &t.partitions[i]
		p.mu.Lock()
		decides := p.phase == Holding && now <= t.until.Load()
		if decides && p.holds != nil {
			t.tend(p, max(now, p.floor), silence)
		}
		if decides {
			t.tendClaims(p, max(now, p.floor))
		}
		p.mu.Unlock()
	}
}

// HasHolds reports whether TendHolds has anything to do.
func (t *Table) HasHolds() bool { return t.withHolds.Load() > 0 || t.claimBytes.Load() > 0 }

func (t *Table) tend(p *partition, now int64, silence Silence) {
	for id, by := range p.holds.requesters {
		heard, patience := silence(id)
		if before := now - int64(patience); max(heard, p.holds.since) <= before {
			t.abandon(p, by, before)
		}
		remembers := len(by.settled[0])+len(by.settled[1]) > 0 && now-max(heard, by.turned) < int64(2*RepeatSettle)
		if len(by.running.m) == 0 && !remembers {
			delete(p.holds.requesters, id)
		}
	}
	if now >= max(p.holds.due, p.holds.rested) {
		t.fadeHolds(p, now)
	}
	t.countRequesters(p)
	if len(p.holds.requesters) == 0 {
		t.dropHolds(p)
	}
}

// abandon ends the holds that began before that time. To ask for a later one was a sign of life.
func (t *Table) abandon(p *partition, by *requester, before int64) {
	for serial, h := range by.running.m {
		if h.At <= before {
			t.strike(p, by, serial, &h)
			t.abandoned.Add(1)
		}
	}
}

// HoldsOf returns the holds of one counter, if this node decides for it.
func (t *Table) HoldsOf(partition int, now int64, id ID) (all []Hold) {
	if !t.has(partition) {
		return nil
	}
	p := &t.partitions[partition]
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.phase != Holding || !p.isHeld(id) {
		return nil
	}
	for requester, by := range p.holds.requesters {
		for serial, h := range by.running.m {
			if h.id == id {
				all = append(all, Hold{Requester: requester, Serial: serial, State: h.state, Units: h.Units, Age: time.Duration(max(0, now-h.At))})
			}
		}
	}
	return all
}
