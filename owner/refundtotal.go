package owner

import "github.com/ringlimit/ringlimit/internal/algorithm"

// maxRefundTotal keeps a total from overflowing.
const maxRefundTotal = 1 << 62

// A refundTotal says how much the holders of one line have refunded. It is what a mark is for a whole counter. A mark
// cannot serve here, because the marks of two holders do not add up.
type refundTotal struct {
	life  int64 // an id; totals of different lives are not compared
	units int64
	until int64 // when everything that was used before the refunds has expired
}

func totalOfMark(m algorithm.Mark) refundTotal { return refundTotal{m.Life, m.Returned, m.Until} }

func (r refundTotal) isGone(now int64) bool { return r.units <= 0 || now >= r.until }

// add returns the total after another refund.
func (r refundTotal) add(now, units, until int64) refundTotal {
	switch {
	case units <= 0:
		return r
	case r.isGone(now) || r.units > maxRefundTotal-units:
		return refundTotal{max(now, r.life+1), units, max(r.until, until)}
	}
	return refundTotal{r.life, r.units + units, max(r.until, until)}
}

// beyond returns how many refunded units r has that a copy with the other total may lack.
func (r refundTotal) beyond(other refundTotal, now int64) int64 {
	switch {
	case r.isGone(now):
		return 0
	case r.life != other.life:
		return r.units
	}
	return max(0, r.units-other.units)
}

// merge returns the larger total of one life, or the later life.
func (r refundTotal) merge(other refundTotal, now int64) refundTotal {
	switch {
	case other.isGone(now):
		return r
	case r.isGone(now):
		return other
	case r.life == other.life:
		r.units = max(r.units, other.units)
	case r.life < other.life:
		r.life, r.units = other.life, other.units
	}
	r.until = max(r.until, other.until)
	return r
}

// shift returns the total with its end moved by so much, or the zero total if it is gone at now.
func (r refundTotal) shift(now, by int64) refundTotal {
	if r.isGone(now) {
		return refundTotal{}
	}
	r.until += by
	return r
}
