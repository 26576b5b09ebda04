package transfer

import (
	"slices"
	"testing"

	"github.com/ringlimit/ringlimit/membership"
)

func TestANewOwnerWithoutTheMarkRevokesARepair(t *testing.T) {
	for _, keepsMark := range []bool{true, false} {
		p := newPeer(t, record("b", membership.Serving), record("c", membership.Serving))
		p.cfg.SplitWait = MaxSplitWait
		lost := record("d", Dead)
		lost.Repaired = true
		p.hear("b", &Members{Records: []Record{lost}})

		echo := lost
		echo.Repaired = keepsMark
		p.hear("e", &Members{Records: []Record{echo, record("e", membership.Joining)}})
		p.hear("b", &Members{Records: []Record{lost, record("c", Dead)}})
		if waits := slices.Contains(p.Waiting().Silent, "d"); waits == keepsMark {
			t.Errorf("the new owner keeps the mark: %v; this node waits: %v", keepsMark, waits)
		}
	}
}
