package play

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/internal/timing"
)

// Progress is how far a run is.
type Progress struct {
	Done, Total int    // steps
	Step        string // under way
	Rate        int64  // checks in the last second
	Up          int    // nodes that are ready
	Totals      history.Totals
}

// booting is the text while the first nodes come up, before the first step.
const booting = "start"

// meter counts steps. Its goroutine reads what the steps' writes.
type meter struct {
	mu          sync.Mutex
	done, total int
	step        string // the name of the step under way
	text        string // the same, or what is under way within the step
	last        int64  // checks when the rate was last computed
}

// begin counts the previous step as done, and names the next one.
func (m *meter) begin(format string, args ...any) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.text != booting {
		m.done++
	}
	m.step = fmt.Sprintf(format, args...)
	m.text = m.step
}

// say changes what is under way, within a step.
func (m *meter) say(text string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.text = text
}

// report tells of the progress every second until ctx ends.
func (st *stage) report(ctx context.Context) {
	if st.Progress == nil {
		return
	}
	timing.Every(ctx, time.Second, func() { st.Progress(st.progress()) })
}

func (st *stage) progress() Progress {
	totals := st.history.Totals()
	m := &st.meter
	m.mu.Lock()
	defer m.mu.Unlock()
	p := Progress{Done: m.done, Total: m.total, Step: m.text, Rate: totals.Checks - m.last, Up: len(st.cluster.Endpoints()), Totals: totals}
	m.last = totals.Checks
	return p
}
