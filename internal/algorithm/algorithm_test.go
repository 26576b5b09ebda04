package algorithm

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

func TestDurabilityNames(t *testing.T) {
	for name, d := range map[string]limit.Durability{"auto": limit.DurabilityAuto, "sync": limit.DurabilitySync, "none": limit.DurabilityNone, "disk": limit.DurabilityDisk, "async": limit.DurabilityAsync} {
		if got, err := limit.ParseDurability(name); got != d || err != nil || d.String() != name {
			t.Errorf("%q became %d, %v and %q", name, got, err, d)
		}
	}
	for _, name := range []string{"", "Sync", "always", "auto "} {
		_, err := limit.ParseDurability(name)
		var bad *limit.SpecError
		if !errors.As(err, &bad) || bad.Field != "durability" || !strings.Contains(bad.Problem, "auto, async, sync, disk or none") {
			t.Errorf("%q: error %v", name, err)
		}
	}
}

// A rule with the default durability has the same ID as before that field existed.
func TestDurabilityIsEncodedUnlessAuto(t *testing.T) {
	for d, want := range map[limit.Durability]string{
		limit.DurabilityAuto: `{"algorithm":"token_bucket","limit":100,"window":60000000000}`,
		limit.DurabilitySync: `{"algorithm":"token_bucket","limit":100,"window":60000000000,"durability":"sync"}`,
		limit.DurabilityNone: `{"algorithm":"token_bucket","limit":100,"window":60000000000,"durability":"none"}`,
		limit.DurabilityDisk: `{"algorithm":"token_bucket","limit":100,"window":60000000000,"durability":"disk"}`,
	} {
		sent := limit.Spec{Algorithm: limit.TokenBucket, Limit: 100, Window: time.Minute, Durability: d}
		if got := string(EncodeSpec(sent)); got != want {
			t.Errorf("%v: got  %s\nwant %s", d, got, want)
		}
		if got, err := ParseSpec([]byte(want)); err != nil || got != sent {
			t.Errorf("%s: got %+v, %v", want, got, err)
		}
	}
}

// No encoded rule is longer than ParseSpec accepts.
func TestTheLongestSpecFits(t *testing.T) {
	longest := limit.Spec{
		Algorithm: limit.SlidingWindowCounter, Limit: limit.MaxLimit, Window: limit.MaxWindow, Calendar: limit.CalendarMonth,
		Timezone: strings.Repeat("x", maxTimezoneLen), Burst: limit.MaxLimit - 1, Police: true, Durability: limit.DurabilityNone,
	}
	if n := len(EncodeSpec(longest)); n > MaxSpecBytes {
		t.Errorf("%d bytes; %d fit", n, MaxSpecBytes)
	}
	if got, err := ParseSpec(EncodeSpec(longest)); err != nil || got != longest {
		t.Errorf("got %+v, %v", got, err)
	}
}

// Messages, data directories and backups name a rule by its encoding and its ID. Version 0.4.0 must know both.
func TestAsyncIsStoredAsAuto(t *testing.T) {
	spec := limit.Spec{Algorithm: limit.TokenBucket, Limit: 100, Window: time.Second, Scope: limit.ScopeGlobal}
	auto, _ := NewRule(spec)
	spec.Durability = limit.DurabilityAsync
	async, err := NewRule(spec)
	if err != nil {
		t.Fatal(err)
	}
	if string(EncodeSpec(async.Spec)) != string(EncodeSpec(auto.Spec)) || async.ID() != auto.ID() {
		t.Errorf("it is encoded as %s, want %s", EncodeSpec(async.Spec), EncodeSpec(auto.Spec))
	}
	if stored := async.Stored(); stored.Spec != auto.Spec || async.Durability != limit.DurabilityAsync {
		t.Errorf("%+v is stored as %+v", async.Spec, stored.Spec)
	}
	share := limit.Part{Limit: 50, Capacity: 50}
	if part := async.WithPart(share); part.ID() != auto.WithPart(share).ID() || part.WholeID() != auto.ID() {
		t.Error("a region's share has another ID than with auto")
	}
}
