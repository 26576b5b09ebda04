package hold

import (
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

const (
	// TendEvery is how often a node is to call Due, Report and its table's TendHolds.
	TendEvery = 100 * time.Millisecond

	reportEvery = time.Second
	// linger is how long a node goes on reporting when it holds nothing any more, so that owners strike what
	// they have too many. Then it is silent, and they drop it.
	linger = 3 * time.Second

	// A report goes to every owner. Charges hold nothing, so a node that has only charges reports less often: its
	// reports merely let the owners forget the serials of the charges.
	chargeReportEvery = 5 * time.Second
	chargeLinger      = 3 * chargeReportEvery
)

// Report is what a requester says to an owner: first its sums, and then the lists of partitions where they differ.
type Report struct {
	Requester uint64
	Sums      []owner.HoldSum
	Lists     []owner.HoldList // nil in the first
}

// told returns the state in which a list has a part. It leaves out a slot that is being settled, which is then
// struck, and a charge, which holds nothing.
func (p *part) told() (state owner.HoldState, ok bool) {
	if p.charge {
		return owner.Doubtful, false
	}
	if p.state == running {
		return owner.Running, true
	}
	return owner.Doubtful, p.state == asking || p.rule.Algorithm != limit.Concurrency
}

// Has implements transfer.Registry.
func (r *Registry) Has(partition int) bool {
	s := &r.shards[partition]
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.parts) > 0
}

// PartitionsWithHolds returns the partitions in which requests have holds. Unlike [Registry.Has], it ignores charges.
func (r *Registry) PartitionsWithHolds() (partitions []int) {
	if r.holds.parts.Load() == 0 {
		return nil
	}
	r.eachShard(func(partition int, s *shard) {
		if len(s.parts) > s.charges {
			partitions = append(partitions, partition)
		}
	})
	return partitions
}

// In implements transfer.Registry.
func (r *Registry) In(partition int, now int64) []owner.Hold { return r.List(partition, now).Holds }

// List returns the answer to an owner whose sum differs in a partition.
func (r *Registry) List(partition int, now int64) owner.HoldList {
	if partition < 0 || partition >= len(r.shards) {
		return owner.HoldList{Partition: partition}
	}
	s := &r.shards[partition]
	s.mu.Lock()
	defer s.mu.Unlock()
	list := owner.HoldList{Partition: partition, Last: s.last}
	for _, p := range s.parts {
		state, ok := p.told()
		if ok && r.inPlace(p) { // an owner refuses a list with a counter of another partition
			p.listed = true
			list.Holds = append(list.Holds, owner.Hold{
				Requester: r.cfg.Requester, Serial: p.serial, State: state,
				ID: p.id, Name: p.counter, Rule: p.rule, Units: p.units, Age: time.Duration(max(0, now-p.began)),
			})
		}
	}
	return list
}

// activity counts the parts of one kind, and remembers when a registry last had any.
type activity struct {
	parts  atomic.Int64
	used   atomic.Bool // a part was added since the last call of within
	busyAt int64
}

func (a *activity) add() {
	a.parts.Add(1)
	if !a.used.Load() {
		a.used.Store(true)
	}
}

// within reports whether there was a part within the given time. One goroutine calls it regularly.
func (a *activity) within(d time.Duration, now int64) bool {
	if a.used.Swap(false) || a.parts.Load() > 0 {
		a.busyAt = now
	}
	return a.busyAt != 0 && now-a.busyAt <= int64(d)
}

func (r *Registry) activityOf(p *part) *activity {
	if p.charge {
		return &r.charges
	}
	return &r.holds
}

func (r *Registry) reportIsDue(now int64) bool {
	hadHolds := r.holds.within(linger, now)
	hadCharges := r.charges.within(chargeLinger, now)
	elapsed := time.Duration(now - r.reportedAt)
	return hadHolds && elapsed >= reportEvery || hadCharges && elapsed >= chargeReportEvery
}

// Report returns what is to be sent to all owners, this node included, or nil if nothing is due. One goroutine
// calls it.
func (r *Registry) Report(now int64) *Report {
	if r.misplaced.Swap(false) {
		r.relocate()
	}
	if !r.reportIsDue(now) {
		return nil
	}
	r.reportedAt = now
	report := &Report{Requester: r.cfg.Requester}
	r.eachShard(func(partition int, s *shard) {
		sum := owner.HoldSum{Partition: partition, UpTo: s.reported}
		for serial, p := range s.parts {
			if p.state == settling {
				sum.Behind = sum.Behind || now-p.ended >= int64(firstRepeat)
			} else if serial <= sum.UpTo {
				sum.Sum += owner.SumOf(serial)
			}
		}
		if s.reported = s.last; len(s.parts) > 0 {
			report.Sums = append(report.Sums, sum)
		} else {
			s.parts = nil // a map does not shrink
			s.counts = nil
		}
	})
	return report
}
