package main

import (
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/ringlimit/ringlimit/bench/report"
)

// A column shows one figure of each side.
type column struct {
	head string
	cell func(*side) string
}

func (w *workload) columns() []column {
	server := column{"Server CPU per check", median(serverCPU, formatMicros)}
	caller := column{"Caller CPU per check", median(callerCPU, formatMicros)}
	throughput := column{"Checks/s", median(checksPerSecond, formatCount)}
	p50 := column{"p50", median(func(s sample) float64 { return micros(s.p50) }, formatMillis)}
	p99 := column{"p99", median(func(s sample) float64 { return micros(s.p99) }, formatMillis)}
	switches := column{"Context switches per check", median(switchesPerCheck, report.Number)}
	if w.roundTrip > 0 { // the callers' CPU time would include the relay's
		return []column{server, throughput, p50, p99, switches}
	}
	switch w.kind {
	case manyKeys:
		return []column{server, throughput, p50, p99, switches, {"Resident memory", residentMemory}}
	case behindGateway:
		server.head = "Nodes' CPU per request"
		throughput.head = "Requests/s"
		return []column{server, {"Gateway's CPU per request", median(gatewayCPU, formatMicros)}, throughput, p50, p99}
	case idle:
		return []column{
			{"CPU, in % of a core", median(percentPerNode, report.Number)},
			{"Context switches per second", median(switchesPerNodeSecond, formatCount)},
		}
	}
	return []column{server, caller, throughput, p50, p99, switches}
}

// median returns a cell with the median of a figure over the rounds. The cell is empty if that is zero.
func median(figure func(sample) float64, format func(float64) string) func(*side) string {
	return func(s *side) string {
		var values []float64
		for _, sample := range s.samples {
			values = append(values, figure(sample))
		}
		if middle := report.FigureOf(values).Median; middle != 0 {
			return format(middle)
		}
		return ""
	}
}

func serverCPU(s sample) float64        { return micros(s.server) / float64(s.checks) }
func gatewayCPU(s sample) float64       { return micros(s.gateway) / float64(s.checks) }
func callerCPU(s sample) float64        { return micros(s.caller) / float64(s.checks) }
func switchesPerCheck(s sample) float64 { return float64(s.switches) / float64(s.checks) }
func checksPerSecond(s sample) float64  { return float64(s.checks) / s.took.Seconds() }

func percentPerNode(s sample) float64 {
	return 100 * s.server.Seconds() / s.took.Seconds() / nodeCount
}

func switchesPerNodeSecond(s sample) float64 {
	return float64(s.switches) / s.took.Seconds() / nodeCount
}

func residentMemory(s *side) string { return fmt.Sprintf("%d MiB", s.memory>>20) }

func micros(d time.Duration) float64 { return float64(d) / float64(time.Microsecond) }

func formatMicros(micros float64) string { return report.Number(micros) + " µs" }

func formatMillis(micros float64) string { return report.Number(micros/1000) + " ms" }

// formatCount rounds to three digits.
func formatCount(count float64) string {
	unit := math.Pow(10, max(0, math.Floor(math.Log10(count))-2))
	return thousands(int64(math.Round(count/unit) * unit))
}

// thousands formats a number that is not negative, such as 12,345.
func thousands(n int64) string {
	if n < 1000 {
		return strconv.FormatInt(n, 10)
	}
	return fmt.Sprintf("%s,%03d", thousands(n/1000), n%1000)
}
