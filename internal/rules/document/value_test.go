package document

import (
	"strconv"
	"strings"
	"testing"
)

// A number is read exactly, or refused.
func FuzzNumber(f *testing.F) {
	for _, text := range []string{"100", "1_000", "1e3", "1.5e1", "-7", "9223372036854775808", "1e99", "010", "1.000", "0.0"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, written string) {
		n, ok := (&Value{Kind: Text, Text: written}).AsInt()
		if !ok {
			return
		}
		if again, ok := (&Value{Kind: Int, Text: strconv.FormatInt(n, 10)}).AsInt(); !ok || again != n {
			t.Errorf("%q is %d, and that is %d", written, n, again)
		}
		if f, err := strconv.ParseFloat(strings.ReplaceAll(strings.TrimSpace(written), "_", ""), 64); err != nil || f != float64(n) {
			t.Errorf("%q is %d, as a float %v, %v", written, n, f, err)
		}
	})
}
