package cluster

import (
	"errors"
	"fmt"
	"strings"

	"github.com/prometheus/procfs"
)

// Strain is what load has done to the running nodes since they started. It does not come from samples
// of their metrics, because an overloaded node may miss those.
type Strain struct {
	Memory  int64 // the highest resident memory of any node, in bytes
	Deaths  int   // how often a node declared another dead
	Unready int   // how often a node stopped passing its readiness probes
}

// Strain reads the nodes' logs and the kernel's records.
func (c *Cluster) Strain() (Strain, error) {
	var s Strain
	for _, n := range c.Running() {
		n.mu.Lock()
		pid := n.proc.PID()
		s.Unready += n.health.lapses
		n.mu.Unlock()

		memory, err := peakMemory(pid)
		if err != nil {
			return s, fmt.Errorf("reading the peak memory of %s: %w", n.Name, err)
		}
		s.Memory = max(s.Memory, memory)

		log, err := n.Said()
		if err != nil {
			return s, err
		}
		s.Deaths += strings.Count(log, "a member was lost")
	}
	return s, nil
}

func peakMemory(pid int) (int64, error) {
	process, err := procfs.NewProc(pid)
	if err != nil {
		return 0, err
	}
	status, err := process.NewStatus()
	if err == nil && status.VmHWM == 0 {
		err = errors.New("the process has ended")
	}
	return int64(status.VmHWM), err
}
