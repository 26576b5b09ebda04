package forward

import (
	"testing"
	"time"
)

func TestManyLateCallsMeanOverloadForASecond(t *testing.T) {
	const second = int64(time.Second)
	var late lateCalls
	for i := range int64(2 * mostLateCalls) {
		if late.add(second + i/mostLateCalls*second) {
			t.Fatalf("call %d is within the bound", i)
		}
	}
	if !late.add(2*second) || late.add(3*second) {
		t.Error("the overload does not last a second")
	}
}
