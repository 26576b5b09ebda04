package cgroup

import (
	"fmt"
	"path/filepath"
	"strconv"
)

// cpuPeriod is the time, in microseconds, to which a CPU quota applies. It is the default of the kernel and of Kubernetes.
const cpuPeriod = 100_000

// NewCPU makes groups that can be throttled. They begin without a limit.
func NewCPU() (*Groups, error) { return newGroups(cpu, 0) }

// Throttle limits a group of NewCPU to a percentage of one core. 0 removes the limit.
func (g *Group) Throttle(percent int) error {
	quota := g.place.noQuota
	if percent > 0 {
		quota = strconv.Itoa(cpuPeriod * percent / 100)
	}
	if err := write(filepath.Join(g.dir, g.place.quota), quota); err != nil {
		return fmt.Errorf("%w: %w", ErrUnable, err)
	}
	return nil
}
