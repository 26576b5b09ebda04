package main

import (
	"fmt"
	"math"
)

// A ratio compares the costs of two sides over all rounds.
type ratio struct {
	value  float64
	margin float64 // two standard errors; NaN after a single round
}

// ratioOf divides the sums, because the divisor of a single round can be close to zero.
func ratioOf(costs, divisors []float64) ratio {
	value := mean(costs) / mean(divisors)
	var squares float64
	for round, cost := range costs {
		residual := cost - value*divisors[round]
		squares += residual * residual
	}
	rounds := float64(len(costs))
	standardError := math.Sqrt(squares/(rounds-1)/rounds) / math.Abs(mean(divisors))
	return ratio{value, 2 * standardError}
}

func (r ratio) String() string {
	if math.IsNaN(r.margin) || math.IsInf(r.margin, 0) {
		return fmt.Sprintf("%.2f", r.value)
	}
	return fmt.Sprintf("%.2f ± %.2f", r.value, r.margin)
}

func mean(values []float64) float64 {
	var sum float64
	for _, value := range values {
		sum += value
	}
	return sum / float64(len(values))
}
