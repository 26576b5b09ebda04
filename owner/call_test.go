package owner

import (
	"testing"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner/callkind"
)

func TestKindOfACall(t *testing.T) {
	type charge = limit.Charge
	exact, guess, resumed := limit.HoldRef{Kind: limit.Exact}, limit.HoldRef{Kind: limit.Guess}, limit.HoldRef{Kind: limit.Resumed}
	for i, test := range []struct {
		call Call
		want callkind.Kind
	}{
		{Call{Charge: charge{Mode: limit.Take, Cost: limit.MaxCost}, FailsClosed: true, Shadow: true}, callkind.Check},
		{Call{Charge: charge{Mode: limit.Take, Hold: exact}}, callkind.Reserve},
		{Call{Charge: charge{Mode: limit.Take, Hold: guess}}, callkind.Reserve},
		{Call{Charge: charge{Mode: limit.Take, Hold: resumed}}, callkind.Resume},
		{Call{Charge: charge{Mode: limit.Peek}, Shadow: true}, callkind.Peek},
		{Call{Charge: charge{Mode: limit.Peek, Hold: resumed}}, callkind.Peek},
		{Call{Charge: charge{Mode: limit.Settle, Hold: exact}}, callkind.Settle},
		{Call{Charge: charge{Mode: limit.Settle, Hold: exact, Age: 1}}, callkind.ChargeReport},
		{Call{Charge: charge{Mode: limit.Refund, Cost: limit.MaxCost - 1, Age: 1}}, callkind.Refund},
		{Call{Charge: charge{Mode: limit.Refund, Cost: limit.MaxCost}}, callkind.Reset},
		{Call{Charge: charge{Mode: limit.Refund, Cost: limit.MaxCost, Hold: guess, Age: 1}}, callkind.RefundReport},
		{Call{Charge: charge{Mode: limit.Peek}, Look: true, Step: TallyPeek}, callkind.Look},
		{Call{Charge: charge{Mode: limit.Peek, Hold: exact}, Look: true, Step: TallyTake}, callkind.Look},
		{Call{Charge: charge{Mode: limit.Peek, Age: 1}, Look: true, Step: TallyRefund}, callkind.Correction},
		{Call{Charge: charge{Mode: limit.Peek}, Look: true, Step: TallySpend}, callkind.Correction},
		{Call{Charge: charge{Mode: limit.Peek}, Look: true, Step: TallyConfirm}, callkind.Correction},
	} {
		if got := test.call.Kind(); got != test.want {
			t.Errorf("call %d has kind %d, want %d", i, got, test.want)
		}
	}
}
