// Package report has the statistics, the number formats and the tables of the benchmarks.
package report

import (
	"fmt"
	"math"
	"time"

	"github.com/dustin/go-humanize"
)

// Micros returns d in microseconds.
func Micros(d time.Duration) float64 { return float64(d) / float64(time.Microsecond) }

// FormatMicros formats microseconds with their unit.
func FormatMicros(micros float64) string { return Number(micros) + " µs" }

// FormatMillis formats microseconds as milliseconds.
func FormatMillis(micros float64) string { return Number(micros/1000) + " ms" }

// Count rounds to three digits, such as 12,300.
func Count(count float64) string {
	unit := math.Pow(10, max(0, math.Floor(math.Log10(count))-2))
	return humanize.Comma(int64(math.Round(count/unit) * unit))
}

// Number formats a figure with three digits, or two if it is below 0.1.
func Number(v float64) string {
	switch size := math.Abs(v); {
	case size >= 100:
		return fmt.Sprintf("%.0f", v)
	case size >= 10:
		return fmt.Sprintf("%.1f", v)
	case size >= 0.1 || v == 0:
		return fmt.Sprintf("%.2f", v)
	}
	return fmt.Sprintf("%.2g", v)
}
