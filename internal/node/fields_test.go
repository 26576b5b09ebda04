package node

import (
	"reflect"
	"sync"
	"sync/atomic"
	"testing"
)

// synchronizes reports whether a type is from package sync or atomic, is a channel, or is an unnamed type that contains one.
func synchronizes(t reflect.Type) bool {
	switch {
	case t.Kind() == reflect.Chan, t.PkgPath() == "sync", t.PkgPath() == "sync/atomic":
		return true
	case t.Name() != "":
		return false
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return synchronizes(t.Elem())
	case reflect.Struct:
		return len(synchronizingFields(t)) > 0
	default:
		return false
	}
}

func synchronizingFields(t reflect.Type) (names []string) {
	for field := range t.Fields() {
		if synchronizes(field.Type) {
			names = append(names, field.Name)
		}
	}
	return names
}

// Every file of this package can reach every field of Node. So state that changes while a node runs needs a type of
// its own, which guards it.
func TestNodeHasNoMutexAtomicOrChannel(t *testing.T) {
	for _, name := range synchronizingFields(reflect.TypeFor[Node]()) {
		t.Errorf("move Node.%s, and the state that it guards, into a type of its own", name)
	}
	for _, example := range []any{
		new(sync.RWMutex), new(atomic.Pointer[int]), make(chan int), map[string][]chan int{}, new(struct{ sync.Mutex }),
		new(sync.Once), new(sync.WaitGroup),
	} {
		if !synchronizes(reflect.TypeOf(example)) {
			t.Errorf("a field of type %T would go unnoticed", example)
		}
	}
}
