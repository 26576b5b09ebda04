package admission

import "runtime/metrics"

// scheduler reads the state of Go's scheduler. It is not safe for concurrent use.
type scheduler struct {
	samples []metrics.Sample
}

func newScheduler() *scheduler {
	return &scheduler{samples: []metrics.Sample{
		{Name: "/sched/goroutines/running:goroutines"},
		{Name: "/sched/goroutines/runnable:goroutines"},
		{Name: "/sched/gomaxprocs:threads"},
	}}
}

// hasIdleCPU reports whether a CPU would be idle if the calling goroutine blocked.
func (s *scheduler) hasIdleCPU() bool {
	metrics.Read(s.samples)
	running := s.samples[0].Value.Uint64()
	runnable := s.samples[1].Value.Uint64()
	cpus := s.samples[2].Value.Uint64()
	return running+runnable <= cpus
}
