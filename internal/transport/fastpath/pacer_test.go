package fastpath

import (
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// slowTurn is how long goroutines wait for the CPU of a slow machine. Its pacer polls once in a slowPoll.
const (
	slowTurn = shortTurn
	slowPoll = paceInterval + slowTurn
)

// A pacedMachine has one CPU and a pacer. It records which connections are started and discarded.
type pacedMachine struct {
	pacer pacer

	mu      sync.Mutex
	started []int
	closed  []int
}

// A numberedConn is a connection of a pacedMachine.
type numberedConn struct {
	net.Conn
	number int
}

// newPacedMachine returns a machine on which the given number of goroutines are always waiting for the CPU, and get it
// after the given time.
func newPacedMachine(runnable int, turn time.Duration) *pacedMachine {
	m := new(pacedMachine)
	record := func(list *[]int, c net.Conn) {
		m.mu.Lock()
		defer m.mu.Unlock()
		*list = append(*list, c.(numberedConn).number)
	}
	m.pacer = pacer{
		yield:   func() { time.Sleep(turn) },
		start:   func(c net.Conn, _ func() bool) { record(&m.started, c) },
		discard: func(c net.Conn) { record(&m.closed, c) },
		load:    func() (int, int) { return runnable, 1 },
	}
	return m
}

// connect adds a connection whose client hangs up after the timeout.
func (m *pacedMachine) connect(number int, timeout time.Duration) {
	deadline := time.Now().Add(timeout)
	m.pacer.add(numberedConn{number: number}, func() bool { return !time.Now().Before(deadline) })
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
		m := newPacedMachine(runnablePerCPU-1, slowTurn)
		m.connect(0, time.Hour)
		if started, _ := m.after(0); len(started) != 1 {
			t.Errorf("started %v, want the connection", started)
		}
	})
}

func TestBriefBurstOfConnectionsStartsInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newPacedMachine(runnablePerCPU, slowTurn)
		for number := range 5 {
			m.connect(number, 0) // these clients have closed only their own side
		}
		if started, _ := m.after(0); len(started) != 0 {
			t.Errorf("started %v although the CPU has no room", started)
		}
		if started, _ := m.after(2 * slowPoll); !slices.Equal(started, []int{0, 1}) {
			t.Errorf("started %v in two intervals, want [0 1]", started)
		}
		if started, _ := m.after(3 * slowPoll); !slices.Equal(started, []int{0, 1, 2, 3, 4}) {
			t.Errorf("started %v, want all five in order", started)
		}
	})
}

func TestFastMachineStartsABurstOfConnectionsBeforeAnyIsStale(t *testing.T) {
	const burst = 4000
	synctest.Test(t, func(t *testing.T) {
		m := newPacedMachine(runnablePerCPU, time.Millisecond)
		for number := range burst {
			m.connect(number, time.Hour)
		}
		if started, _ := m.after(staleAfter); len(started) != burst || !slices.IsSorted(started) {
			t.Errorf("started %d of %d connections, in order: %v", len(started), burst, slices.IsSorted(started))
		}
	})
}

// Connections arrive three times as fast as they can start. If they started in order, every client would have left
// before its turn.
func TestFloodOfConnectionsStartsThoseWhoseClientsStillWait(t *testing.T) {
	const (
		perInterval = 3
		intervals   = 200
		timeout     = 500 * time.Millisecond
	)
	synctest.Test(t, func(t *testing.T) {
		m := newPacedMachine(runnablePerCPU, slowTurn)
		for interval := range intervals {
			for i := range perInterval {
				m.connect(interval*perInterval+i, timeout)
			}
			started, _ := m.after(slowPoll)
			if len(started) != interval+1 {
				t.Fatalf("started %d connections in %d intervals", len(started), interval+1)
			}
			waited := time.Duration(interval+1-started[interval]/perInterval) * slowPoll
			if waited > staleAfter {
				t.Fatalf("connection %d started after %v", started[interval], waited)
			}
		}
		started, closed := m.after(timeout + slowPoll)
		all := slices.Concat(started, closed)
		slices.Sort(all)
		if distinct := len(slices.Compact(all)); distinct != len(all) || distinct != perInterval*intervals {
			t.Errorf("of %d connections, %d started and %d were closed", perInterval*intervals, len(started), len(closed))
		}
	})
}

func TestPatientClientIsServedDuringAFloodOfConnections(t *testing.T) {
	const burst = 100
	synctest.Test(t, func(t *testing.T) {
		m := newPacedMachine(runnablePerCPU, slowTurn)
		for number := range burst {
			m.connect(number, time.Second)
		}
		const patient = -1
		m.connect(patient, time.Hour)
		for number := range int(overdueAfter/slowPoll) + 1 {
			m.connect(burst+number, time.Second)
			time.Sleep(slowPoll)
		}
		if started, _ := m.after(0); !slices.Contains(started, patient) {
			t.Errorf("the connection has not started after %v", overdueAfter)
		}
		m.after(2 * time.Second) // lets the polling end
	})
}

// A server that drains waits until the connections that it has been told of are closed.
func TestHeldConnectionCountsAsOpenUntilItIsClosed(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var open atomic.Int64
		std := standardServer(tellPath)
		std.ConnState = func(_ net.Conn, state http.ConnState) {
			open.Add(map[http.ConnState]int64{http.StateNew: 1, http.StateClosed: -1}[state])
		}
		s := New(std)
		s.pacer.load = func() (int, int) { return runnablePerCPU, 1 }
		s.pacer.yield = func() { time.Sleep(slowTurn) }
		first, second := connect(t, s), connect(t, s)
		if n := open.Load(); n != 2 {
			t.Errorf("%d connections are open, want 2", n)
		}
		if path := first.ask(get); path != "fast" {
			t.Errorf("the first connection got %q", path)
		}
		s.Close()
		if _, err := second.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("the second connection got %v, want EOF", err)
		}
		synctest.Wait()
		if n := open.Load(); n != 0 {
			t.Errorf("%d connections are open after Close", n)
		}
	})
}
