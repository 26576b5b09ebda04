package transfer

import "sync"

// pendingList has the partitions with charges that were entered since the last flush.
type pendingList struct {
	mu      sync.Mutex
	list    []int
	urgent  []int // those for which a caller was told Now
	hurried bool  // a caller was told Later
}

func (o *pendingList) add(p int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.list = append(o.list, p)
}

// addUrgent marks a pending partition that cannot wait for the next flush.
func (o *pendingList) addUrgent(p int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.urgent = append(o.urgent, p)
}

// hurry returns Later to its first caller since take.
func (o *pendingList) hurry() Due {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.hurried {
		return NotDue
	}
	o.hurried = true
	return Later
}

// take moves all partitions into the caller's buffer.
func (o *pendingList) take(into []int) []int {
	o.mu.Lock()
	defer o.mu.Unlock()
	into = append(into[:0], o.list...)
	o.list = o.list[:0]
	o.urgent = o.urgent[:0]
	o.hurried = false
	return into
}

// takeUrgent moves the urgent partitions into the caller's buffer. They remain pending.
func (o *pendingList) takeUrgent(into []int) (_ []int, hurried bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	into = append(into[:0], o.urgent...)
	o.urgent = o.urgent[:0]
	return into, o.hurried
}
