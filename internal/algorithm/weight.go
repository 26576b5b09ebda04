package algorithm

import "github.com/ringlimit/ringlimit/limit"

// Weight is what a rule's costs say about the route of a request. It multiplies every amount that the caller
// gives: the cost of a check or a refund, and the estimate and final cost of a hold. Zero means 1.
type Weight uint32

// MaxWeight is the highest cost that a rule can give a route.
const MaxWeight Weight = 1_000_000

// Times returns the units multiplied by the weight. The product stays below MaxCost, which an owner takes for
// a reset.
func (w Weight) Times(units int64) int64 {
	if w <= 1 {
		return units
	}
	if units > (limit.MaxCost-1)/int64(w) {
		return limit.MaxCost - 1
	}
	return units * int64(w)
}
