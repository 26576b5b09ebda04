package headroom

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

func TestPercentFollowsQueueAndHeap(t *testing.T) {
	type change struct{ second, percent int }
	bubble.Test(t, func(t *testing.T) {
		began := time.Now()
		second := func() int { return int(time.Since(began).Seconds()) }
		queuedAt := map[int]uint64{5: 1, 8: 100, 30: 1}
		heapFrom := map[int]heap{
			6:  {1 << 20, 1 << 20, 6},
			7:  {32 << 20, 32 << 20, 7},
			20: {48 << 20, 8 << 20, 20},
			21: {46 << 20, 8 << 20, 21},
			22: {1 << 30, 8 << 20, 22},
			23: {1 << 30, 512 << 20, 23},
			24: {1 << 30, 1 << 30, 23}, // garbage has piled up, which changes nothing
			30: {32 << 20, 8 << 20, 30},
			31: {1 << 30, 1 << 30, 31},
			32: {20 << 20, 8 << 20, 32},
		}
		var queued uint64
		var current heap
		var changes []change
		tuning := tuner{
			queued: func() uint64 {
				queued += queuedAt[second()]
				return queued
			},
			heap: func() heap {
				if size, ok := heapFrom[second()]; ok {
					current = size
				}
				return current
			},
			setPercent: func(percent int) int {
				changes = append(changes, change{second(), percent})
				return 0
			},
		}
		ctx, cancel := context.WithTimeout(t.Context(), 35*time.Second)
		defer cancel()
		tuning.run(ctx)
		want := []change{
			{5, 400},  // the first request has waited
			{7, 200},  // the heap has grown
			{18, 100}, // no request has waited for 10 s
			{20, 25},  // counters have come, and the next second differs too little
			{22, 10},  // many counters
			{23, 50},  // half of the heap has pointers
			{30, 200}, // another request has waited
			{31, 100}, // a large heap of pointers keeps the default
			{32, 320}, // the heap has shrunk
			{35, 100}, // the node stops
		}
		if !slices.Equal(changes, want) {
			t.Errorf("got %v, want %v", changes, want)
		}
	})
}

func TestRuntimeLeavesIntendedHeadroom(t *testing.T) {
	live := make([]byte, 24<<20)
	runtime.GC()
	tuning := tuner{queued: func() uint64 { return 1 }, heap: measureHeap}
	previous := debug.SetGCPercent(tuning.choose(time.Now()))
	defer debug.SetGCPercent(previous)

	samples := []metrics.Sample{{Name: "/gc/heap/goal:bytes"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(samples)
	got := samples[0].Value.Uint64() - samples[1].Value.Uint64()
	if got > busyHeadroom || got < busyHeadroom-samples[1].Value.Uint64()*percentStep/100-1<<20 {
		t.Errorf("the heap may grow by %d bytes, want %d", got, busyHeadroom)
	}
	runtime.KeepAlive(live)
}

func TestMemoryWithoutPointersIsNotDoubled(t *testing.T) {
	counters := make([]byte, 256<<20)
	runtime.GC()
	tuning := tuner{queued: func() uint64 { return 0 }, heap: measureHeap}
	if got := tuning.choose(time.Now()); got != minPercent {
		t.Errorf("GOGC is %d, want %d", got, minPercent)
	}
	runtime.KeepAlive(counters)
}

func TestTuneChangesAndRestoresGOGC(t *testing.T) {
	previous := debug.SetGCPercent(defaultPercent)
	defer debug.SetGCPercent(previous)
	runtime.GC()
	gogc := func() uint64 {
		samples := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		metrics.Read(samples)
		return samples[0].Value.Uint64()
	}
	bubble.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), busyFor/2)
		defer cancel()
		var during uint64
		Tune(ctx, func() uint64 {
			during = gogc()
			return 1
		})
		if after := gogc(); during != maxPercent || after != defaultPercent {
			t.Errorf("GOGC is %d while busy and %d afterward, want %d and %d", during, after, maxPercent, defaultPercent)
		}
	})
}
