package play

import (
	"slices"
	"sync"

	"github.com/ringlimit/ringlimit/chaos/goclient"
	"github.com/ringlimit/ringlimit/chaos/load"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// programs are the clients of scenario.Holds. The steps change them, and the load reads.
type programs struct {
	mu      sync.Mutex
	running []*goclient.Program // the oldest first
	closing sync.WaitGroup
}

func (p *programs) list() (all []load.Program) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, one := range p.running {
		all = append(all, one)
	}
	return all
}

func (p *programs) close() {
	for _, one := range p.running {
		p.closing.Go(one.Close)
	}
	p.closing.Wait()
}

// startPrograms starts those that are missing.
func (st *stage) startPrograms() error {
	st.programs.mu.Lock()
	defer st.programs.mu.Unlock()
	return st.fillPrograms()
}

// fillPrograms is startPrograms with the lock held.
func (st *stage) fillPrograms() error {
	var addresses []string
	for _, n := range st.cluster.Nodes() {
		if len(st.Holds.At) == 0 || slices.Contains(st.Holds.At, n.Number) {
			addresses = append(addresses, n.GRPC())
		}
	}
	for p := &st.programs; len(p.running) < st.Holds.Clients; {
		one, err := goclient.Start(addresses, st.Client.Patience)
		if err != nil {
			return err
		}
		p.running = append(p.running, one)
	}
	return nil
}

// killPrograms kills the n oldest, and starts as many.
func (st *stage) killPrograms(n int) error {
	p := &st.programs
	p.mu.Lock()
	defer p.mu.Unlock()
	n = min(n, len(p.running)) // before the first load there are none
	for _, one := range p.running[:n] {
		one.Kill(st.history)
		p.closing.Go(one.Close)
	}
	p.running = p.running[n:]
	return st.fillPrograms()
}

// chargeable lists the current keys that checks can use up.
func (st *stage) chargeable() []uint32 {
	return slices.DeleteFunc(st.keys.Current(), func(key uint32) bool {
		class := st.keys.Class(key)
		return class.Algorithm == scenario.Concurrency || class.NeverFull
	})
}
