package judge

import (
	"slices"
	"sort"

	"github.com/ringlimit/ringlimit/chaos/history"
)

// underWay says how many requests of one key were under way when. Nobody knows at which moment between
// its call and its answer a request was decided, so there are two counts, and each is used where it
// speaks for the cluster.
type underWay struct {
	sure  intervals // admitted by an owner: from the answer to the end
	maybe intervals // all that no owner has refused: from the call to the end, or to the answer
	limit int
	full  []int64 // the moments at which the sure count fell below the limit, and the first call; ascending
}

// intervals include their beginnings, and not their ends. Both lists ascend.
type intervals struct{ from, to []int64 }

func (v *intervals) add(from, to int64) { v.from, v.to = append(v.from, from), append(v.to, to) }

// touching counts the intervals that have begun by last, and not ended by first.
func (v *intervals) touching(first, last int64) int { return upTo(v.from, last) - upTo(v.to, first) }

// upTo counts the times that are not after t.
func upTo(times []int64, t int64) int {
	return sort.Search(len(times), func(i int) bool { return times[i] > t })
}

func ran(r *history.Record) bool     { return r.ByOwner() && r.Allowed && r.End > r.Return }
func refused(r *history.Record) bool { return r.ByOwner() && !r.Allowed }

// newUnderWay takes all records of a key, which are at least one.
func newUnderWay(records []*history.Record, limit int) *underWay {
	u, first := &underWay{limit: limit}, records[0].Call
	for _, r := range records {
		first = min(first, r.Call)
		if ran(r) {
			u.sure.add(r.Return, r.End)
		}
		if !refused(r) {
			u.maybe.add(r.Call, max(r.Return, r.End))
		}
	}
	for _, times := range [][]int64{u.sure.from, u.sure.to, u.maybe.from, u.maybe.to} {
		slices.Sort(times)
	}
	u.full = []int64{first}
	for _, t := range u.sure.to {
		if u.sure.touching(t-1, t-1) >= limit && u.sure.touching(t, t) < limit {
			u.full = append(u.full, t)
		}
	}
	return u
}

// beyond is by how many the limit was exceeded when a request began to run.
func (u *underWay) beyond(r *history.Record) int {
	if !ran(r) {
		return 0
	}
	return max(0, u.sure.touching(r.Return, r.Return)-u.limit)
}

// vacant is for how long a slot had been taken by nobody when a request was refused: 0 if all may have been in
// use, or else the time since all were. It is not the time since the last request ended, behind which a slot
// that is lost for ever would hide. So the load has to keep the key full.
func (u *underWay) vacant(r *history.Record) int64 {
	if !refused(r) || u.maybe.touching(r.Call, r.Return) >= u.limit {
		return 0
	}
	return r.Call - u.full[upTo(u.full, r.Call)-1]
}
