package admission

import "runtime/metrics"

// A Scheduler reads the state of Go's scheduler. It is not safe for concurrent use.
type Scheduler struct {
	samples []metrics.Sample
}

// NewScheduler returns a Scheduler for this process.
func NewScheduler() *Scheduler {
	return &Scheduler{samples: []metrics.Sample{
		{Name: "/sched/goroutines/running:goroutines"},
		{Name: "/sched/goroutines/runnable:goroutines"},
		{Name: "/sched/gomaxprocs:threads"},
	}}
}

// hasIdleCPU reports whether a CPU would be idle if the calling goroutine blocked.
func (s *Scheduler) hasIdleCPU() bool {
	metrics.Read(s.samples)
	running := s.samples[0].Value.Uint64()
	runnable := s.samples[1].Value.Uint64()
	cpus := s.samples[2].Value.Uint64()
	return running+runnable <= cpus
}

// Load returns how many goroutines are waiting for a CPU, and how many CPUs the process may use.
func (s *Scheduler) Load() (runnable, cpus int) {
	metrics.Read(s.samples)
	return int(s.samples[1].Value.Uint64()), int(s.samples[2].Value.Uint64())
}
