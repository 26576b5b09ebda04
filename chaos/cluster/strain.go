package cluster

import (
	"context"
	"fmt"
	"os"
	"strings"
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
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kib int64
	_, err = fmt.Sscan(rest, &kib)
	return kib << 10, err
}

// Verdicts returns how many checks the running nodes have answered, and how many of those by on_failure.
func (c *Cluster) Verdicts(ctx context.Context) (all, fallbacks int64, err error) {
	for _, n := range c.Running() {
		metrics, err := n.Metrics(ctx)
		if err != nil {
			return 0, 0, err
		}
		all += checks(metrics, "")
		fallbacks += checks(metrics, `source="fallback"`)
	}
	return all, fallbacks, nil
}
