package access

import "testing"

func TestOnReject(t *testing.T) {
	const checker, reader = "0123456789abcdef-checker", "0123456789abcdef-reader"
	tokens, err := ParseTokens([]byte(checker + " check\n" + reader + " read\n"))
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		token  string
		needed Right
		want   int
	}{
		{"", Check, 1},
		{"wrong", Read, 1},
		{reader, Check, 1},
		{checker, Check, 0},
		{checker, Refund, 0},
	} {
		gate, calls := NewGate(Ignored, tokens), 0
		gate.OnReject(func() { calls++ })
		gate.Allow(Caller{Token: test.token}, test.needed)
		if calls != test.want {
			t.Errorf("%+v: %d calls", test, calls)
		}
	}
}
