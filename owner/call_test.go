package owner

import (
	"testing"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner/callkind"
)

func TestKindOfACall(t *testing.T) {
	type charge = algorithm.Charge
	exact, guess, resumed := algorithm.HoldRef{Kind: algorithm.Exact}, algorithm.HoldRef{Kind: algorithm.Guess}, algorithm.HoldRef{Kind: algorithm.Resumed}
	for i, test := range []struct {
		call Call
		want callkind.Kind
	}{
		{Call{Charge: charge{Mode: algorithm.Take, Cost: limit.MaxCost}, FailsClosed: true, Shadow: true}, callkind.Check},
		{Call{Charge: charge{Mode: algorithm.Take, Hold: exact}}, callkind.Reserve},
		{Call{Charge: charge{Mode: algorithm.Take, Hold: guess}}, callkind.Reserve},
		{Call{Charge: charge{Mode: algorithm.Take, Hold: resumed}}, callkind.Resume},
		{Call{Charge: charge{Mode: algorithm.Peek}, Shadow: true}, callkind.Peek},
		{Call{Charge: charge{Mode: algorithm.Peek, Hold: resumed}}, callkind.Peek},
		{Call{Charge: charge{Mode: algorithm.Settle, Hold: exact}}, callkind.Settle},
		{Call{Charge: charge{Mode: algorithm.Settle, Hold: exact, Age: 1}}, callkind.ChargeReport},
		{Call{Charge: charge{Mode: algorithm.Refund, Cost: limit.MaxCost - 1, Age: 1}}, callkind.Refund},
		{Call{Charge: charge{Mode: algorithm.Refund, Cost: limit.MaxCost}}, callkind.Reset},
		{Call{Charge: charge{Mode: algorithm.Refund, Cost: limit.MaxCost, Hold: guess, Age: 1}}, callkind.RefundReport},
		{Call{Charge: charge{Mode: algorithm.Peek}, Look: true, Step: TallyPeek}, callkind.Look},
		{Call{Charge: charge{Mode: algorithm.Peek, Hold: exact}, Look: true, Step: TallyTake}, callkind.Look},
		{Call{Charge: charge{Mode: algorithm.Peek, Age: 1}, Look: true, Step: TallyRefund}, callkind.Correction},
		{Call{Charge: charge{Mode: algorithm.Peek}, Look: true, Step: TallySpend}, callkind.Correction},
		{Call{Charge: charge{Mode: algorithm.Peek}, Look: true, Step: TallyConfirm}, callkind.Correction},
	} {
		if got := test.call.Kind(); got != test.want {
			t.Errorf("call %d has kind %d, want %d", i, got, test.want)
		}
	}
}
