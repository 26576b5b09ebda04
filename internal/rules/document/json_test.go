package document

import "testing"

func TestCheckJSONSizeCountsExactly(t *testing.T) {
	for text, values := range map[string]int{`[1]`: 2, `[[[1,2]]]`: 5, `{"a":{"b":[]}}`: 5, `{"a":1,"b":2}`: 5, `["{[,:"]`: 2} {
		if err := CheckJSONSize([]byte(text), values); err != nil {
			t.Errorf("%s: %v", text, err)
		}
		if CheckJSONSize([]byte(text), values-1) == nil {
			t.Errorf("%s counts as fewer than %d keys and values", text, values)
		}
	}
}
