package judge

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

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

// A virtual machine can lose half of its speed from one second to the next. Rates from different moments can only be
// compared if the peaks before and after them are close.
const (
	maxPeakChange = 20 // percent of the peak before
	maxTries      = 3
)

// Rates describes a period of load, in checks a second.
type Rates struct {
	Offered  float64 // arrived at the clients
	Sent     float64 // found room in a client
	Answered float64 // got a verdict in time
	Decided  float64 // got an owner's verdict in time

}

func (r Rates) String() string {
	return fmt.Sprintf("a second: offered %.0f, sent %.0f, answered %.0f, by owners %.0f", r.Offered, r.Sent, r.Answered, r.Decided)
}

// Overloaded is what the latest try of an overload step measured.
type Overloaded struct {
	*scenario.Overload
	PeakBefore, PeakAfter float64      // owners' decisions a second
	Phases                []Rates      // one for each of Times
	Recovery              Rates        // of a light load soon after the last phase
	Earlier               []Overloaded // the tries that had to be repeated

	// These fields cover all tries.
	Memory  int64 // the highest resident memory of any node so far, in bytes
	Deaths  int   // how often a node declared another dead
	Unready int   // how often a node stopped passing its readiness probes

}

// NeedsRepeat reports whether the peaks differ too much to judge the rates, and another try is left.
func (o *Overloaded) NeedsRepeat() bool {
	return !o.steady() && len(o.Earlier)+1 < maxTries
}

func (o *Overloaded) steady() bool {
	return 100*math.Abs(o.PeakAfter-o.PeakBefore) <= maxPeakChange*o.PeakBefore
}

// lines judges the step. A repeat discards only the rates under overload. All other bounds cover every try, so that
// lasting harm from the first try cannot become the baseline of the second.
func (o *Overloaded) lines() []Line {
	tries := append(slices.Clone(o.Earlier), *o)
	firstPeak := tries[0].PeakBefore
	byRecovery := func(a, b Overloaded) int { return cmp.Compare(undecided(a.Recovery), undecided(b.Recovery)) }
	recovery := slices.MaxFunc(tries, byRecovery).Recovery // the worst

	lines := []Line{o.peakChange(tries)}
	lines = append(lines, o.phaseLines()...)
	return append(lines,
		bound(o.name("light load afterward, %% not decided"), maxUnrecovered, undecided(recovery), "%v", recovery),
		bound(o.name("peak afterward, %% lower"), maxPeakLost, shortfall(o.PeakAfter, firstPeak),
			"%.0f a second before, %.0f after", firstPeak, o.PeakAfter),
		bound(o.name("most memory of a node, MiB"), maxMemoryMiB, o.Memory>>20, ""),
		bound(o.name("nodes declared dead"), 0, o.Deaths, ""),
		bound(o.name("nodes that became unready"), 0, o.Unready, ""))
}

// peakChange shows the peaks of all tries, and is inconclusive if those of the last try differ too much.
func (o *Overloaded) peakChange(tries []Overloaded) Line {
	var peaks []string
	for _, try := range tries {
		peaks = append(peaks, fmt.Sprintf("%.0f and %.0f", try.PeakBefore, try.PeakAfter))
	}
	line := figure(o.name("tries"), int64(len(tries)), "peaks before and after: "+strings.Join(peaks, "; "))
	line.Inconclusive = !o.steady()
	return line
}

// phaseLines compares each phase with the lower of the two peaks.
func (o *Overloaded) phaseLines() (lines []Line) {
	peak := min(o.PeakBefore, o.PeakAfter)
	for i, phase := range o.Phases {
		times := o.Times[i]
		intended := float64(times) * o.PeakBefore
		lines = append(lines,
			bound(o.name("%d times the peak, %% not offered", times), maxNotOffered, shortfall(phase.Offered, intended), ""),
			bound(o.name("%d times the peak, decisions %% below it", times), maxBelowPeak, shortfall(phase.Decided, peak), "%v", phase))
	}
	for i := range lines {
		lines[i].Inconclusive = !o.steady()
	}
	return lines
}

func (o *Overloaded) name(format string, args ...any) string {
	return string(o.Protocol) + ": " + fmt.Sprintf(format, args...)
}

// undecided returns the percentage of the sent checks that no owner decided.
func undecided(r Rates) int { return shortfall(r.Decided, r.Sent) }

// shortfall returns by how many percent got is below want. If want is 0, nothing was measured, which
// must not pass.
func shortfall(got, want float64) int {
	if want == 0 {
		return 100
	}
	return int(math.Ceil(100 * max(0, want-got) / want))
}
