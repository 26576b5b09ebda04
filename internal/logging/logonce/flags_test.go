package logonce

import "testing"

func TestOnce(t *testing.T) {
	var o Once
	if first, second := o.IsNew(), o.IsNew(); !first || second {
		t.Errorf("got %v and %v, want true and false", first, second)
	}
}

func TestAConditionIsLoggedWhenItBeginsOrChanges(t *testing.T) {
	var c Condition
	for i, step := range []struct {
		line string
		want bool
	}{{"a", true}, {"a", false}, {"b", true}, {"", false}, {"", false}, {"b", true}} {
		if got := c.IsNew(step.line); got != step.want {
			t.Errorf("step %d: IsNew(%q) = %v", i, step.line, got)
		}
	}
}
