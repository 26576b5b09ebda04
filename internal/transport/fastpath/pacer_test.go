package fastpath

import (
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A pacedMachine has one CPU and a pacer. It records which connections are started and closed.
type pacedMachine struct {
	pacer pacer

	mu       sync.Mutex
	runnable int
	started  []int
	closed   []int
}

// A numberedConn is a connection of a pacedMachine.
type numberedConn struct {
	net.Conn
	machine *pacedMachine
	number  int
}

func (c numberedConn) Close() error {
	c.machine.mu.Lock()
	defer c.machine.mu.Unlock()
	c.machine.closed = append(c.machine.closed, c.number)
	return nil
}

// newPacedMachine returns a machine on which the given number of goroutines are always waiting for the CPU.
func newPacedMachine(runnable int) *pacedMachine {
	m := &pacedMachine{runnable: runnable}
	m.pacer.load = func() (int, int) { return m.runnable, 1 }
	m.pacer.start = func(c net.Conn, _ func() bool) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.started = append(m.started, c.(numberedConn).number)
	}
	return m
}

// connect adds a connection whose client hangs up after the timeout.
func (m *pacedMachine) connect(number int, timeout time.Duration) {
	deadline := time.Now().Add(timeout)
	m.pacer.add(numberedConn{machine: m, number: number}, func() bool { return !time.Now().Before(deadline) })
}

// after lets time pass, and returns the connections that have been started and closed so far.
func (m *pacedMachine) after(d time.Duration) (started, closed []int) {
	time.Sleep(d)
	synctest.Wait()
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.started), slices.Clone(m.closed)
}

func TestConnectionStartsAtOnceIfTheCPUHasRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newPacedMachine(runnablePerCPU - 1)
		m.connect(0, time.Hour)
		if started, _ := m.after(0); len(started) != 1 {
			t.Errorf("started %v, want the connection", started)
		}
	})
}

func TestBriefBurstOfConnectionsStartsInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newPacedMachine(runnablePerCPU)
		for number := range 5 {
			m.connect(number, 0) // these clients have closed only their own side
		}
		if started, _ := m.after(0); len(started) != 0 {
			t.Errorf("started %v although the CPU has no room", started)
		}
		if started, _ := m.after(2 * paceInterval); !slices.Equal(started, []int{0, 1}) {
			t.Errorf("started %v in two intervals, want [0 1]", started)
		}
		if started, _ := m.after(3 * paceInterval); !slices.Equal(started, []int{0, 1, 2, 3, 4}) {
			t.Errorf("started %v, want all five in order", started)
		}
	})
}

// Connections arrive three times as fast as they can start. If they started in order, every client would have left
// before its turn.
func TestFloodOfConnectionsStartsThoseWhoseClientsStillWait(t *testing.T) {
	const (
		perInterval = 3
		intervals   = 2000
		timeout     = 500 * time.Millisecond
	)
	synctest.Test(t, func(t *testing.T) {
		m := newPacedMachine(runnablePerCPU)
		for interval := range intervals {
			for i := range perInterval {
				m.connect(interval*perInterval+i, timeout)
			}
			started, _ := m.after(paceInterval)
			if len(started) != interval+1 {
				t.Fatalf("started %d connections in %d intervals", len(started), interval+1)
			}
			waited := time.Duration(interval+1-started[interval]/perInterval) * paceInterval
			if waited > staleAfter {
				t.Fatalf("connection %d started after %v", started[interval], waited)
			}
		}
		started, closed := m.after(timeout)
		all := slices.Concat(started, closed)
		slices.Sort(all)
		if distinct := len(slices.Compact(all)); distinct != len(all) || distinct != perInterval*intervals {
			t.Errorf("of %d connections, %d started and %d were closed", perInterval*intervals, len(started), len(closed))
		}
	})
}

func TestPatientClientIsServedDuringAFloodOfConnections(t *testing.T) {
	const burst = 1000
	synctest.Test(t, func(t *testing.T) {
		m := newPacedMachine(runnablePerCPU)
		for number := range burst {
			m.connect(number, time.Second)
		}
		const patient = -1
		m.connect(patient, time.Hour)
		for number := range int(overdueAfter / paceInterval) {
			m.connect(burst+number, time.Second)
			time.Sleep(paceInterval)
		}
		if started, _ := m.after(0); !slices.Contains(started, patient) {
			t.Errorf("the connection has not started after %v", overdueAfter)
		}
		m.after(time.Second) // lets the polling end
	})
}
