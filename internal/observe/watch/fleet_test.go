package watch

import (
	"slices"
	"testing"

	"github.com/ringlimit/ringlimit/internal/status"
)

func TestALargeFleetOfInstancesGetsANotice(t *testing.T) {
	for _, c := range []struct {
		members           int
		instance, advised bool
	}{
		{LargeFleet - 1, true, false},
		{LargeFleet, true, true},
		{LargeFleet, false, false},
	} {
		s := survey(t, slices.Repeat([]*node{newNode()}, c.members)...)
		s.Instance = c.instance
		problems := s.Status().Problems
		advised := len(problems) == 1 && problems[0].Severity == status.Notice && problems[0].Advice == LargeFleetAdvice
		if advised != c.advised || !advised && len(problems) > 0 {
			t.Errorf("%+v: the problems are %+v", c, problems)
		}
	}
}
