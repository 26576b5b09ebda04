package judge

import (
	"fmt"
	"math"

	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// The bounds of every overload step.
const (
	maxBelowPeak   = 30  // percent of the peak rate that overload may cost
	maxNotOffered  = 10  // percent of the intended load that the harness may fail to offer
	maxUnrecovered = 5   // percent of a light load after the overload that owners may fail to decide
	maxPeakLost    = 50  // percent by which the peak may be lower afterward
	maxMemoryMiB   = 256 // resident, for each node
)

// slowestExcused is the lowest relative speed of the machine that the judge allows for. If the machine seems even
// slower, the nodes may be the cause.
const slowestExcused = 0.5

// Rates describes a period of load, in checks a second.
type Rates struct {
	Offered  float64 // arrived at the clients
	Sent     float64 // found room in a client
	Answered float64 // got a verdict in time
	Decided  float64 // got an owner's verdict in time

	Speed float64 // of the machine during the period, in any unit; 0 if it was not measured
}

func (r Rates) String() string {
	return fmt.Sprintf("a second: offered %.0f, sent %.0f, answered %.0f, by owners %.0f", r.Offered, r.Sent, r.Answered, r.Decided)
}

// Overloaded is what an overload step measured.
type Overloaded struct {
	*scenario.Overload
	PeakBefore, PeakAfter   float64 // owners' decisions a second
	SpeedBefore, SpeedAfter float64 // of the machine during the peaks, as in Rates
	Phases                  []Rates // one for each of Times
	Recovery                Rates   // of a light load soon after the last phase

	Memory  int64 // the highest resident memory of any node so far, in bytes
	Deaths  int   // how often a node declared another dead
	Unready int   // how often a node stopped passing its readiness probes
}

// relativeSpeed returns a speed of the machine as a multiple of its speed during the first peak.
func (o *Overloaded) relativeSpeed(speed float64) float64 {
	if speed == 0 || o.SpeedBefore == 0 {
		return 1
	}
	return max(speed/o.SpeedBefore, slowestExcused)
}

// lines compares each phase with the lower of the two peaks. All rates are first converted to the machine's speed
// during the first peak, so that a change in that speed neither breaks a bound nor hides a loss.
func (o *Overloaded) lines() (lines []Line) {
	name := func(what string, args ...any) string { return string(o.Protocol) + ": " + fmt.Sprintf(what, args...) }
	speedAfter := o.relativeSpeed(o.SpeedAfter)
	peakAfter := o.PeakAfter / speedAfter
	peak := min(o.PeakBefore, peakAfter)
	for i, phase := range o.Phases {
		times := o.Times[i]
		speed := o.relativeSpeed(phase.Speed)
		lines = append(lines,
			bound(name("%d times the peak, %% not offered", times), maxNotOffered, shortfall(phase.Offered, float64(times)*o.PeakBefore), ""),
			bound(name("%d times the peak, decisions %% below it", times), maxBelowPeak, shortfall(phase.Decided/speed, peak),
				"%v; the machine ran at %.2f times its first speed", phase, speed))
	}
	return append(lines,
		bound(name("light load afterward, %% not decided"), maxUnrecovered, shortfall(o.Recovery.Decided, o.Recovery.Sent), "%v", o.Recovery),
		bound(name("peak afterward, %% lower"), maxPeakLost, shortfall(peakAfter, o.PeakBefore),
			"%.0f a second before, %.0f after; the machine ran at %.2f times its first speed", o.PeakBefore, o.PeakAfter, speedAfter),
		bound(name("most memory of a node, MiB"), maxMemoryMiB, o.Memory>>20, ""),
		bound(name("nodes declared dead"), 0, o.Deaths, ""),
		bound(name("nodes that became unready"), 0, o.Unready, ""))
}

// shortfall returns by how many percent got is below want. If want is 0, nothing was measured, which
// must not pass.
func shortfall(got, want float64) int {
	if want == 0 {
		return 100
	}
	return int(math.Ceil(100 * max(0, want-got) / want))
}
