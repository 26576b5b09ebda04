package grpcfront

import "sync"

// How many frames of one stream are decided at once, and how many idle goroutines are kept
// for that. A frame may wait for the owners of its calls, for one hop or a whole deadline.
// Others wait behind it only if this many do.
const (
	maxWorkers = 1024
	maxIdle    = 256
)

// task is the work of one worker: all checks of a frame, or one of its refunds or reserves.
type task struct {
	frame *frame
	call  int // index of the call, or allChecks
}

const allChecks = -1

func (t task) run() {
	switch {
	case t.call == allChecks:
		t.frame.decideChecks()
	case t.frame.calls[t.call].Refund:
		t.frame.decideRefund(t.call)
	default:
		t.frame.decideReserve(t.call)
	}
}

// workers decide the calls of one stream, each frame on one of their goroutines. Starting a
// goroutine for each frame would cost more, because its stack has to grow each time.
//
// Workers wake up one at a time: each takes a task, wakes the next worker if there are more
// tasks, and runs its own. So a few workers decide frames that need no waiting one after the
// other, and frames that have to wait soon do so side by side.
type workers struct {
	more *sync.Cond

	mu          sync.Mutex
	queue       []task
	head        int // index of the next task in queue
	count, idle int
	waking      bool // a worker is waking up
	ending      bool
	running     sync.WaitGroup
}

func newWorkers() *workers {
	w := &workers{}
	w.more = sync.NewCond(&w.mu)
	return w
}

// add queues the calls of a frame. It does not wait; the caller limits their number. The lock keeps workers from
// beginning the frame's checks, which may end with its reuse, while add still reads it.
func (w *workers) add(f *frame) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if f.refunds < len(f.calls) {
		w.push(task{f, allChecks})
	}
	if f.refunds > 0 {
		for i := range f.calls {
			if f.calls[i].Refund {
				w.push(task{f, i})
			}
		}
	}
	w.wake()
}

// addOne queues a call that the worker of its frame leaves to another.
func (w *workers) addOne(t task) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.push(t)
	w.wake()
}

// push appends a task to the queue. w.mu is held.
func (w *workers) push(t task) {
	if w.head == len(w.queue) {
		w.queue, w.head = w.queue[:0], 0
	}
	w.queue = append(w.queue, t)
}

// wake wakes or starts a worker if there is a task. w.mu is held.
func (w *workers) wake() {
	switch {
	case w.waking || w.head == len(w.queue):
	case w.idle > 0:
		w.idle--
		w.waking = true
		w.more.Signal()
	case w.count < maxWorkers:
		w.count++
		w.waking = true
		w.running.Go(w.run)
	}
}

func (w *workers) run() {
	var t task
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.waking = false; w.next(&t); w.mu.Lock() {
		w.wake()
		w.mu.Unlock()
		t.run()
	}
	w.count--
}

// next waits for a task. It returns false to a worker that is no longer needed. w.mu is held.
func (w *workers) next(t *task) bool {
	for w.head == len(w.queue) {
		if w.ending || w.idle == maxIdle {
			return false
		}
		w.idle++
		w.more.Wait()
		w.waking = false
	}
	*t = w.queue[w.head]
	w.queue[w.head] = task{} // drops the reference to the frame
	w.head++
	return true
}

// end waits until all workers have ended. With all, they complete the queue first; otherwise
// they drop the tasks that no worker has begun.
func (w *workers) end(all bool) {
	w.mu.Lock()
	w.ending = true
	if !all {
		w.head = len(w.queue)
	}
	w.more.Broadcast()
	w.mu.Unlock()
	w.running.Wait()
}
