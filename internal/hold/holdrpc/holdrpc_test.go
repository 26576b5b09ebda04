package holdrpc

import (
	"fmt"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

func locate(counter []byte) (owner.ID, int) { return owner.Seed(1).ID(counter), len(counter) / 10 }

func some(n int) (holds []owner.Hold) {
	rule, _ := algorithm.NewRule(limit.Spec{Algorithm: limit.Concurrency, Limit: 5})
	for i := range n {
		h := owner.Hold{Requester: 1 << 63, Serial: uint64(i), State: owner.HoldState(i % 4)}
		if h.State != owner.Settled {
			h.Name, h.Rule, h.Units, h.Age = []byte(fmt.Sprint(i/3)), rule, 1+int64(i), time.Hour
			h.ID, _ = locate(h.Name)
		}
		holds = append(holds, h)
	}
	return holds
}

func TestHoldsTravel(t *testing.T) {
	for _, n := range []int{0, 9, 300_000} {
		holds := some(n)
		m, whole := Encode(holds)
		got, err := Decode(m, 0, locate)
		if err != nil || whole != (len(got) == n) || whole != (n < 1000) || proto.Size(m) > MaxBytes {
			t.Fatalf("%d of %d holds in %d bytes: %v", len(got), n, proto.Size(m), err)
		}
		for i, h := range got {
			if was := holds[i]; h.Serial != was.Serial || h.Requester != was.Requester || h.State != was.State || h.ID != was.ID || h.Units != was.Units || h.Age != was.Age {
				t.Fatalf("%+v was %+v", h, was)
			}
		}
	}
}

// Whatever is decoded, a table can take it.
func FuzzDecode(f *testing.F) {
	m, _ := Encode(some(9))
	seed, _ := proto.Marshal(m)
	f.Add(seed)
	f.Fuzz(func(t *testing.T, data []byte) {
		m := new(peerpb.Holds)
		_ = proto.Unmarshal(data, m)
		holds, _ := Decode(m, 0, locate)
		table, now := owner.NewTable(owner.Config{Partitions: 1}), int64(1e18)
		table.SetPhase(0, owner.Holding)
		table.ImportHolds(0, now, holds)
		table.TendHolds(now, func(uint64) (int64, time.Duration) { return now, time.Hour })
		if n := len(table.ExportHolds(0, now)); n > len(holds) || n == 0 && len(holds) > 0 {
			t.Errorf("%d holds have become %d", len(holds), n)
		}
	})
}
