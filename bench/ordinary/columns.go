package main

import (
	"fmt"

	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/bench/report"
	"github.com/ringlimit/ringlimit/internal/collections/each"
)

// A column shows one figure of each side.
type column struct {
	head string
	cell func(*side) string
}

func (w *workload) columns() []column {
	server := column{"Server CPU per check", median(serverCPU, report.FormatMicros)}
	caller := column{"Caller CPU per check", median(callerCPU, report.FormatMicros)}
	throughput := column{"Checks/s", median(checksPerSecond, report.Count)}
	p50 := column{"p50", median(func(s traffic.Sample) float64 { return report.Micros(s.P50) }, report.FormatMillis)}
	p99 := column{"p99", median(func(s traffic.Sample) float64 { return report.Micros(s.P99) }, report.FormatMillis)}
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
		return []column{server, {"Gateway's CPU per request", median(gatewayCPU, report.FormatMicros)}, throughput, p50, p99}
	}
	return []column{server, caller, throughput, p50, p99, switches}
}

// median returns a cell with the median of a figure over the rounds. The cell is empty if that is zero.
func median(figure func(traffic.Sample) float64, format func(float64) string) func(*side) string {
	return func(s *side) string {
		values := each.Map(s.samples, figure)
		if middle := report.Median(values); middle != 0 {
			return format(middle)
		}
		return ""
	}
}

func serverCPU(s traffic.Sample) float64        { return report.Micros(s.Server) / float64(s.Checks) }
func gatewayCPU(s traffic.Sample) float64       { return report.Micros(s.Gateway) / float64(s.Checks) }
func callerCPU(s traffic.Sample) float64        { return report.Micros(s.Caller) / float64(s.Checks) }
func switchesPerCheck(s traffic.Sample) float64 { return float64(s.Switches) / float64(s.Checks) }
func checksPerSecond(s traffic.Sample) float64  { return float64(s.Checks) / s.Took.Seconds() }

func residentMemory(s *side) string { return fmt.Sprintf("%d MiB", s.memory>>20) }
