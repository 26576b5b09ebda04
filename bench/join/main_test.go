package main

import "testing"

func TestJoinWithFewCounters(t *testing.T) {
	if took, err := measure(t.Context(), t.TempDir(), 500); err != nil || took <= 0 {
		t.Errorf("%v, %v", took, err)
	}
}
