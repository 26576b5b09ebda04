package play

import (
	"context"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/chaos/cluster"
	"github.com/ringlimit/ringlimit/chaos/judge"
	"github.com/ringlimit/ringlimit/chaos/overload"
	"github.com/ringlimit/ringlimit/chaos/scenario"
	"github.com/ringlimit/ringlimit/internal/timing"
)

const (
	warmUpTime   = 500 * time.Millisecond
	peakTime     = 3 * time.Second
	recoveryTime = time.Second // between the last answer of the overload and the light load
	lightTime    = 2 * time.Second
	lightShare   = 0.1 // of the peak rate

	// These numbers of callers keep a node busy, but do not make its checks time out.
	unaryCallers  = 64
	streamCallers = 768
)

// overload carries out an overload step, and notes its measurements for the judge.
func (st *stage) overload(ctx context.Context, o *scenario.Overload) error {
	st.noteStep()
	nodes := st.cluster.Running()
	var clients []overload.Client
	for _, n := range nodes {
		client, err := st.dial(n, o)
		if err != nil {
			return err
		}
		defer client.Close()
		clients = append(clients, client)
		if err := n.ThrottleSmoothly(o.Percent); err != nil {
			return err
		}
	}
	before, err := st.cluster.Strain()
	if err != nil {
		return err
	}
	check := func(ctx context.Context, node int) error { return clients[node].Check(ctx) }
	result, err := st.runUntilSteady(ctx, o, overload.Load{Check: check, Nodes: len(nodes), InFlight: o.InFlight})
	if err != nil {
		return err
	}
	after, err := st.cluster.Strain()
	if err != nil {
		return err
	}
	result.Memory = after.Memory
	result.Deaths = after.Deaths - before.Deaths
	result.Unready = after.Unready - before.Unready
	st.evidence.Overloaded = append(st.evidence.Overloaded, result)
	return limitCPU(nodes, 0)
}

func (st *stage) dial(n *cluster.Node, o *scenario.Overload) (overload.Client, error) {
	address := n.GRPC()
	if o.Protocol == scenario.HTTP {
		address = n.HTTP()
	}
	return overload.Dial(overload.Config{Protocol: o.Protocol, Address: address, Timeout: st.Client.Patience, InFlight: o.InFlight})
}

// runUntilSteady runs the phases, and repeats them if the peak rate changed meanwhile.
func (st *stage) runUntilSteady(ctx context.Context, o *scenario.Overload, load overload.Load) (judge.Overloaded, error) {
	var earlier []judge.Overloaded
	for {
		result, err := st.runPhases(ctx, o, load)
		result.Earlier = earlier
		if err != nil || !result.NeedsRepeat() {
			return result, err
		}
		earlier = append(earlier, result)
		st.meter.say(fmt.Sprintf("try %d: %s", len(earlier)+1, st.meter.step))
	}
}

// runPhases measures the peak, the multiples of it, the recovery, and the peak again.
func (st *stage) runPhases(ctx context.Context, o *scenario.Overload, load overload.Load) (result judge.Overloaded, err error) {
	result.Overload = o
	peak, err := st.measurePeak(ctx, o.Protocol, load)
	if err != nil {
		return result, err
	}
	result.PeakBefore = peak.Decided
	for _, times := range o.Times {
		phase, err := st.offer(ctx, load, float64(times)*result.PeakBefore, o.For)
		if err != nil {
			return result, err
		}
		result.Phases = append(result.Phases, phase)
	}
	if err := timing.Sleep(ctx, recoveryTime); err != nil {
		return result, err
	}
	result.Recovery, err = st.offer(ctx, load, lightShare*result.PeakBefore, lightTime)
	if err != nil {
		return result, err
	}
	peak, err = st.measurePeak(ctx, o.Protocol, load)
	result.PeakAfter = peak.Decided
	return result, err
}

func (st *stage) measurePeak(ctx context.Context, protocol scenario.Protocol, load overload.Load) (judge.Rates, error) {
	load.InFlight = unaryCallers
	if protocol == scenario.Stream {
		load.InFlight = streamCallers
	}
	load.Saturate(ctx, warmUpTime)
	return st.measure(ctx, peakTime, func() overload.Totals { return load.Saturate(ctx, peakTime) })
}

func (st *stage) offer(ctx context.Context, load overload.Load, rate float64, d time.Duration) (judge.Rates, error) {
	return st.measure(ctx, d, func() overload.Totals { return load.Offer(ctx, rate, d) })
}

// measure runs a load whose checks arrive for the duration d. Envoy's protocol does not say who decided
// a check, so measure subtracts the fallbacks in the nodes' metrics from the answers. Some fallbacks
// may have reached no client, which makes the result a lower bound.
func (st *stage) measure(ctx context.Context, d time.Duration, run func() overload.Totals) (judge.Rates, error) {
	before, err := st.checks(ctx, metricsTime)
	if err != nil {
		return judge.Rates{}, err
	}
	totals := run()
	after, err := st.checks(ctx, metricsTime)
	if err != nil {
		return judge.Rates{}, err
	}
	fallbacks := after.With("source", "fallback").Sum() - before.With("source", "fallback").Sum()
	decided := min(totals.Answered, after.Sum()-before.Sum()) - fallbacks
	seconds := totals.Took.Seconds()
	return judge.Rates{
		Offered:  float64(totals.Offered) / d.Seconds(),
		Sent:     float64(totals.Sent) / seconds,
		Answered: float64(totals.Answered) / seconds,
		Decided:  float64(max(0, decided)) / seconds,
	}, nil
}

// metricsTime is how long the nodes may take to show their metrics after a load.
const metricsTime = 10 * time.Second

// rules returns the scenario's rule file, with other limits for some classes.
func (st *stage) rules(limits map[string]int64) []byte {
	file := st.keys.Rules(limits)
	if st.Overloads {
		file = append(file, overload.Rules...)
	}
	return file
}

// environment gives nodes that will be overloaded one CPU. The kernel enforces a quota only at its
// timer tick, so each further CPU overdraws the quota more and lengthens the stall that follows.
func (st *stage) environment() string {
	if st.Overloads {
		return "GOMAXPROCS=1"
	}
	return ""
}
