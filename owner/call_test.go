package owner

import (
	"testing"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

func TestKindOfACall(t *testing.T) {
	type charge = algorithm.Charge
	exact, guess, resumed := algorithm.HoldRef{Kind: algorithm.Exact}, algorithm.HoldRef{Kind: algorithm.Guess}, algorithm.HoldRef{Kind: algorithm.Resumed}
	for i, test := range []struct {
		call Call
		want Kind
	}{
		{Call{Charge: charge{Mode: algorithm.Take, Cost: limit.MaxCost}, FailsClosed: true, Shadow: true}, KindCheck},
		{Call{Charge: charge{Mode: algorithm.Take, Hold: exact}}, KindReserve},
		{Call{Charge: charge{Mode: algorithm.Take, Hold: guess}}, KindReserve},
		{Call{Charge: charge{Mode: algorithm.Take, Hold: resumed}}, KindResume},
		{Call{Charge: charge{Mode: algorithm.Peek}, Shadow: true}, KindPeek},
		{Call{Charge: charge{Mode: algorithm.Peek, Hold: resumed}}, KindPeek},
		{Call{Charge: charge{Mode: algorithm.Settle, Hold: exact}}, KindSettle},
		{Call{Charge: charge{Mode: algorithm.Settle, Hold: exact, Age: 1}}, KindChargeReport},
		{Call{Charge: charge{Mode: algorithm.Refund, Cost: limit.MaxCost - 1, Age: 1}}, KindRefund},
		{Call{Charge: charge{Mode: algorithm.Refund, Cost: limit.MaxCost}}, KindReset},
		{Call{Charge: charge{Mode: algorithm.Refund, Cost: limit.MaxCost, Hold: guess, Age: 1}}, KindRefundReport},
		{Call{Charge: charge{Mode: algorithm.Peek}, Look: true, Step: TallyPeek}, KindLook},
		{Call{Charge: charge{Mode: algorithm.Peek, Hold: exact}, Look: true, Step: TallyTake}, KindLook},
		{Call{Charge: charge{Mode: algorithm.Peek, Age: 1}, Look: true, Step: TallyRefund}, KindCorrection},
		{Call{Charge: charge{Mode: algorithm.Peek}, Look: true, Step: TallySpend}, KindCorrection},
		{Call{Charge: charge{Mode: algorithm.Peek}, Look: true, Step: TallyConfirm}, KindCorrection},
	} {
		if got := test.call.Kind(); got != test.want {
			t.Errorf("call %d has kind %d, want %d", i, got, test.want)
		}
	}
}
