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
	return g.setQuota(quota, cpuPeriod)
}

// minQuota is the smallest quota that the kernel accepts, in microseconds.
const minQuota = 1000

// ThrottleSmoothly is like Throttle with the shortest possible period. A process that has used its quota
// stalls until the period ends, so this is closer to a slow machine. percent must be positive.
func (g *Group) ThrottleSmoothly(percent int) error {
	return g.setQuota(strconv.Itoa(minQuota), minQuota*100/percent)
}

func (g *Group) setQuota(quota string, period int) error {
	if g.place.period == "" {
		return g.set(g.place.quota, quota+" "+strconv.Itoa(period))
	}
	if err := g.set(g.place.period, strconv.Itoa(period)); err != nil {
		return err
	}
	return g.set(g.place.quota, quota)
}

func (g *Group) set(file, text string) error {
	if err := write(filepath.Join(g.dir, file), text); err != nil {
		return fmt.Errorf("%w: %w", ErrUnable, err)
	}
	return nil
}
