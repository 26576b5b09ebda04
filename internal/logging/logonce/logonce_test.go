package logonce

import (
	"fmt"
	"testing"
	"time"
)

func TestLines(t *testing.T) {
	var l Lines
	now := time.Now()
	if !l.IsNew("a", now) || l.IsNew("a", now.Add(Again-1)) || !l.IsNew("a", now.Add(Again)) {
		t.Error("a line is not logged once an hour")
	}
	logged := 0
	for i := range 10 * Most {
		if l.IsNew(fmt.Sprint(i), now.Add(Again)) {
			logged++
		}
	}
	if logged != Most-1 {
		t.Errorf("%d more lines were logged, want %d", logged, Most-1)
	}
}
