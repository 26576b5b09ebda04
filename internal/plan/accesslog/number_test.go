package accesslog

import (
	"strconv"
	"testing"

	"pgregory.net/rapid"
)

func TestNumbersAreReadAsByStrconv(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		for _, text := range rapid.SliceOfN(rapid.StringMatching(`\d{0,12}\.?\d{0,8}|[0-9.e-]{0,5}`), 50, 50).Draw(t, "texts") {
			got, err := parseNumber(text)
			want, wantErr := strconv.ParseFloat(text, 64)
			if got != want || (err == nil) != (wantErr == nil) {
				t.Fatalf("%q: got %v, %v; want %v, %v", text, got, err, want, wantErr)
			}
		}
	})
}
