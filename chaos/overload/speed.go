package overload

import (
	"encoding/json"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// samplePause keeps the samples of [MachineSpeed] to a few percent of a CPU.
const samplePause = 10 * time.Millisecond

// MachineSpeed calls run, and returns how often the machine could repeat a fixed task in a second of CPU time meanwhile.
//
// Deprecated: The harness no longer corrects rates by this speed, because the correction can hide a real loss.
func MachineSpeed(run func()) float64 {
	done := make(chan struct{})
	speed := make(chan float64)
	go func() { speed <- sampleSpeed(done) }()
	run()
	close(done)
	return <-speed
}

// sampleSpeed returns the mean of samples that it takes at regular times until done is closed.
func sampleSpeed(done <-chan struct{}) float64 {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	text, _ := json.Marshal(make([]Totals, 200))
	sum, samples := 0.0, 0
	for {
		json.Valid(text) // fills the CPU's caches, so that the sample does not depend on what ran before
		began := threadTime()
		json.Valid(text)
		sum += 1 / max(threadTime()-began, time.Microsecond).Seconds()
		samples++

		select {
		case <-done:
			return sum / float64(samples)
		case <-time.After(samplePause):
		}
	}
}

// threadTime returns the CPU time that the calling thread has used.
func threadTime() time.Duration {
	var used unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &used) // cannot fail for this clock
	return time.Duration(used.Nano())
}
