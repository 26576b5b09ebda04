package report

import (
	"testing"
)

func TestMedians(t *testing.T) {
	for _, tt := range []struct {
		values []float64
		want   Figure
	}{
		{[]float64{3}, Figure{3, 3, 3}},
		{[]float64{4, 2}, Figure{3, 2, 4}},
		{[]float64{9, 1, 2}, Figure{2, 1, 9}},
		{[]float64{1, 8, 2, 4}, Figure{3, 1, 8}},
	} {
		if got := FigureOf(tt.values); got != tt.want {
			t.Errorf("%v: %+v, want %+v", tt.values, got, tt.want)
		}
	}
}

func TestTable(t *testing.T) {
	table := Table{Head: []string{"Side", "CPU time"}, Rows: [][]string{{"ringlimit", "1.50 µs"}, {"Redis", ""}}}
	want := `| Side      | CPU time |
| --------- | -------: |
| ringlimit |  1.50 µs |
| Redis     |          |

`
	if got := table.String(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestNumbers(t *testing.T) {
	for v, want := range map[float64]string{0: "0", 999: "999", 10_000: "10,000", 345_678: "346,000", 1_234_567: "1,230,000"} {
		if got := Count(v); got != want {
			t.Errorf("%v: %q, want %q", v, got, want)
		}
	}
	for v, want := range map[float64]string{0: "0.00", 0.0123: "0.012", 0.5: "0.50", 12.34: "12.3", 123.4: "123"} {
		if got := Number(v); got != want {
			t.Errorf("%v: %q, want %q", v, got, want)
		}
	}
}
