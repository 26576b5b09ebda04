package each

import (
	"errors"
	"slices"
	"strconv"
	"sync"
	"testing"
)

func TestMap(t *testing.T) {
	if got := Map([]int{2, 1}, strconv.Itoa); !slices.Equal(got, []string{"2", "1"}) {
		t.Errorf("got %q", got)
	}
	if got := Map([]int{}, strconv.Itoa); got != nil {
		t.Errorf("got %#v for no items, want nil", got)
	}
}

func TestAtOnceOverlapsTheCallsAndKeepsTheirOrder(t *testing.T) {
	want := []error{errors.New("first"), nil, errors.New("last")}
	var begun sync.WaitGroup
	begun.Add(len(want))
	got := AtOnce(want, func(err error) error {
		begun.Done()
		begun.Wait()
		return err
	})
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
