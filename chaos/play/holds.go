package play

import (
	"slices"
	"sync"

	"github.com/ringlimit/ringlimit/chaos/load"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// programs are the clients of scenario.Holds. The steps change them, and the load reads.
type programs struct {
	mu      sync.Mutex
	running []*load.Program // the oldest first
	closing sync.WaitGroup
}

func (p *programs) list() []*load.Program {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.running)
}

func (p *programs) close() {
	for _, one := range p.running {
		p.closing.Go(one.Close)
	}
	p.closing.Wait()
}

// replacePrograms kills the n oldest programs, and starts all that are missing.
func (st *stage) replacePrograms(n int) error {
	p := &st.programs
	p.mu.Lock()
	defer p.mu.Unlock()
	n = min(n, len(p.running)) // before the first load there are none
	for _, one := range p.running[:n] {
		one.Kill(st.history)
		p.closing.Go(one.Close)
	}
	p.running = p.running[n:]

	var addresses []string
	for _, n := range st.cluster.Nodes() {
		if len(st.Holds.At) == 0 || slices.Contains(st.Holds.At, n.Number) {
			addresses = append(addresses, n.GRPC())
		}
	}
	for len(p.running) < st.Holds.Clients {
		one, err := load.StartProgram(addresses, st.Client.Patience)
		if err != nil {
			return err
		}
		p.running = append(p.running, one)
	}
	return nil
}

// chargeable lists the current keys that checks can use up.
func (st *stage) chargeable() []uint32 {
	return slices.DeleteFunc(st.keys.Current(), func(key uint32) bool {
		class := st.keys.Class(key)
		return class.Algorithm == scenario.Concurrency || class.NeverFull
	})
}
