package report

import (
	"fmt"
	"math"
	"slices"
)

// Figure is a median over rounds, and the least and the most.
type Figure struct{ Median, Min, Max float64 }

// FigureOf sums up the values of some rounds, one at least.
func FigureOf(values []float64) Figure {
	sorted := slices.Sorted(slices.Values(values))
	n := len(sorted)
	return Figure{Median: (sorted[(n-1)/2] + sorted[n/2]) / 2, Min: sorted[0], Max: sorted[n-1]}
}

// String is the median with its spread.
func (f Figure) String() string {
	return fmt.Sprintf("%s (%s–%s)", Number(f.Median), Number(f.Min), Number(f.Max))
}

// Median returns the middle one of the values, one at least.
func Median(values []float64) float64 { return FigureOf(values).Median }

// CostRatio compares the costs of two sides over all rounds, ± two standard errors. It divides the sums, because the
// divisor of a single round can be close to zero.
func CostRatio(costs, divisors []float64) string {
	value := Mean(costs) / Mean(divisors)
	var squares float64
	for round, cost := range costs {
		residual := cost - value*divisors[round]
		squares += residual * residual
	}
	rounds := float64(len(costs))
	standardError := math.Sqrt(squares/(rounds-1)/rounds) / math.Abs(Mean(divisors))
	if math.IsNaN(standardError) || math.IsInf(standardError, 0) { // as after a single round
		return fmt.Sprintf("%.2f", value)
	}
	return fmt.Sprintf("%.2f ± %.2f", value, 2*standardError)
}

// Mean returns the average of the values.
func Mean(values []float64) float64 {
	var sum float64
	for _, value := range values {
		sum += value
	}
	return sum / float64(len(values))
}
