package peerrpc

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

func TestAllRecentResetsFitIntoOneResponse(t *testing.T) {
	want := make([]owner.Reset, 1<<16)
	for i := range uint64(len(want)) {
		want[i] = owner.Reset{ID: owner.ID{Hi: i, Lo: ^i}, Age: math.MaxInt64}
	}
	cfg := serverConfig("owner", holding(testPartitions))
	cfg.RecentResets = func(_ int64, maxAge time.Duration) []owner.Reset {
		if maxAge != time.Hour {
			t.Errorf("the member was asked for the last %v, want an hour", maxAge)
		}
		return want
	}
	listener := loopback(t)
	defer serve(t, cfg, listener)()

	member := membership.Member{ID: "owner", Boot: 1, Peer: listener.Addr().String()}
	got, err := newPool(t, nil).RecentResets(t.Context(), member, time.Hour)
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %d resets and error %v, want the %d that were sent", len(got), err, len(want))
	}
}

func TestMalformedRecentResetsAreRefused(t *testing.T) {
	for name, response := range map[string]*peerpb.RecentResetsResponse{
		"short column": {High: []uint64{1}, Age: []int64{1}},
		"negative age": {High: []uint64{1}, Low: []uint64{1}, Age: []int64{-1}},
	} {
		if resets, err := decodeResets(response); err == nil {
			t.Errorf("%s: got %v, want an error", name, resets)
		}
	}
}
