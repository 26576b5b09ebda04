package spelling

import "testing"

func TestSimilarity(t *testing.T) {
	for names, want := range map[[2]string]float64{
		{"", ""}:           1,
		{"daily", ""}:      0,
		{"sms", "login"}:   0,
		{"daily", "dayly"}: 0.8,
		{"ab", "ba"}:       0.5,
	} {
		if got := Similarity(names[0], names[1]); got != want {
			t.Errorf("%q: got %v, want %v", names, got, want)
		}
	}
}
