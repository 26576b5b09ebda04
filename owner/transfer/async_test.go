package transfer

import (
	"testing"

	"github.com/ringlimit/ringlimit/owner"
)

func TestAnAsyncChargeSendsNoBatchOfItsOwn(t *testing.T) {
	p, mine := settled(t)
	counter := owner.ID{Lo: 1}
	chargeAsync := func() {
		if due := p.ChargeAsync(mine[0], counter); due != NotDue {
			t.Fatalf("it is due: %v", due)
		}
	}
	flush := func() {
		p.Replicate(p.now)
		p.drain()
	}
	chargeAsync()
	flush()
	chargeAsync()
	if sent := p.confirm("b"); len(sent) != 1 {
		t.Fatalf("the flush sent %d batches", len(sent))
	}
	if sent := p.confirm("b"); len(sent) != 0 {
		t.Fatalf("the confirmation was followed by %d batches", len(sent))
	}

	if got := charge(p, mine[0], 2, 1, 0, "reply"); got != "waits true, now" {
		t.Fatalf("another counter: %s", got)
	}
	flush()
	if sent := p.ledgers[mine[0]].sent; len(sent) != 1 || len(sent[0].ids) != 2 {
		t.Errorf("the counters do not share a batch: %+v", sent)
	}
}
