package play

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"time"
)

const (
	longestStall = time.Minute
	longestGap   = time.Second // between two rounds of stalls
)

// Stalls is the range of times for which nodes are stopped at random, as on a busy machine. The zero value means no
// stalls. A *Stalls is the value of a command-line flag.
type Stalls struct{ Shortest, Longest time.Duration }

// Set parses a range such as 100ms-300ms.
func (s *Stalls) Set(text string) error {
	from, to, _ := strings.Cut(text, "-")
	shortest, fromErr := time.ParseDuration(from)
	longest, toErr := time.ParseDuration(to)
	if fromErr != nil || toErr != nil || shortest > longest || longest > longestStall {
		return fmt.Errorf("must be a range up to %v, such as 100ms-300ms", longestStall)
	}
	*s = Stalls{shortest, longest}
	return nil
}

func (s *Stalls) String() string {
	if s.Longest == 0 {
		return ""
	}
	return fmt.Sprintf("%v-%v", s.Shortest, s.Longest)
}

// Type names the flag's value in the help text.
func (s *Stalls) Type() string { return "range" }

// round returns the time before a round of stalls, and how long each node stalls in the round. A node stalls in half
// of the rounds. Each round has its own random numbers, because the number of nodes in earlier rounds depends on timing.
func (s *Stalls) round(seed, number uint64, nodes int) (gap time.Duration, lengths []time.Duration) {
	random := rand.New(rand.NewPCG(seed, ^number))
	gap = time.Duration(random.Int64N(int64(longestGap)))
	lengths = make([]time.Duration, nodes)
	for i := range lengths {
		if random.IntN(2) == 0 {
			lengths[i] = s.Shortest + time.Duration(random.Int64N(int64(s.Longest-s.Shortest)+1))
		}
	}
	return gap, lengths
}

// stallNodes stalls random nodes until ctx ends.
func (st *stage) stallNodes(ctx context.Context) error {
	if st.Stalls.Longest == 0 {
		return nil
	}
	for number := uint64(0); ; number++ {
		nodes := st.cluster.Nodes()
		gap, lengths := st.Stalls.round(st.Seed, number, len(nodes))
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(gap):
		}
		var stalls sync.WaitGroup
		errs := make([]error, len(nodes))
		for i, n := range nodes {
			if lengths[i] > 0 {
				stalls.Go(func() { errs[i] = n.Stall(ctx, lengths[i]) })
			}
		}
		stalls.Wait()
		if err := errors.Join(errs...); err != nil {
			return err
		}
	}
}

// startBusyLoops starts processes that only use CPU time. They end with the nodes. They also share the nodes' session,
// because Linux divides CPU time among sessions first, and loops in another session could take only half of it.
func (st *stage) startBusyLoops() error {
	for range st.BusyLoops {
		// The last argument shows in ps which run the loop belongs to.
		_, err := st.cluster.Group.Start(os.DevNull, "sh", "-c", "while :; do :; done", st.Dir)
		if err != nil {
			return err
		}
	}
	return nil
}
