package sim

import (
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
)

// With Config.Summed, several holders count apart, and merges add their usage up. A meter may end too low, but never too
// high.

// SumResult says how the meters of a run with Config.Summed have ended.
type SumResult struct {
	Allowed, Refunded int64
	Missing           int64 // allowed requests that the usage lacks
	InDoubt           int64 // requests that on_failure allowed, and whose gateway never learned whether an owner had counted them
}

// startSums replaces the usual meters by meters that have refunds instead of resets, and last for any run.
func (o *metering) startSums() {
	for i := range 2 * meterAlgorithms {
		spec := meterSpec(i % meterAlgorithms)
		spec.Window = 300 * 24 * time.Hour
		m := o.addMeter(fmt.Sprintf("m%d", i), mustRule(spec))
		m.old.OnFailure = limit.FailAllow
		m.undoes = i >= meterAlgorithms
	}
	o.w.every(s/int64(o.w.cfg.Metered), o.someCheck)
}

// staysQueued reports whether a check never leaves its gateway, because a real connection carries only a few frames that
// the other side has not read. Without Config.FewUnread, every check is sent, which puts many more of them in doubt.
func (c *check) staysQueued(to *node) bool {
	w, l := c.from.w, link{c.from, to}
	if !w.cfg.FewUnread || !w.cut[l] && !to.dark || c.errand != nil || c.key.meter == nil {
		return false
	}
	w.metering.unread[l]++
	return w.metering.unread[l] > batch.MaxUnread
}

// judgeSum compares a meter's usage with its allowed requests, less their refunds.
func (o *metering) judgeSum(m *meter) {
	var allowed, unheard, refunded, confirmed int64
	for _, c := range m.checks {
		switch {
		case c.byFallback || c.heard:
			allowed++
		case c.decided != 0: // the gateway stopped while it waited
			unheard++
		}
		if c.staysInDoubt() {
			o.sums.InDoubt++
		}
	}
	for _, st := range m.steps {
		refunded += st.back
		if st.heard {
			confirmed += st.back
		}
	}
	used := m.countedAt(o.w.holder(m.partition))
	if most := allowed + unheard - confirmed; used > most {
		o.w.wrong("%s is too high: the usage is %d, but at most %d requests count", m.name, used, most)
	}
	o.sums.Allowed += allowed
	o.sums.Refunded += refunded
	o.sums.Missing += max(0, allowed-refunded-used)
}

// Muted loses all that some nodes send to the others, for long enough that both sides take over.
func Muted(w *world) {
	muted := map[*node]bool{}
	for _, i := range w.rand.Perm(len(w.nodes))[:w.between(1, int64(len(w.nodes)/2))] {
		muted[w.nodes[i]] = true
	}
	w.splitFor(w.between(3*s, 6*s), "some nodes are muted", func(a, b *node) bool { return muted[a] && !muted[b] })
}
