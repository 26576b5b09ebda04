package watch

import (
	"testing"

	"github.com/ringlimit/ringlimit/internal/status"
)

func TestMistakesAreForgottenAfterAWindow(t *testing.T) {
	n := newNode()
	n.CallerMistake(status.WrongPort)
	for step := range steps {
		if got := n.CallerMistakes(); len(got) != 1 || got[status.WrongPort] != 1 {
			t.Fatalf("step %d: got %v", step, got)
		}
		n.Advance()
	}
	if got := n.CallerMistakes(); got != nil {
		t.Errorf("after a window: got %v", got)
	}
}

func TestSeverityOfMistakes(t *testing.T) {
	for _, test := range []struct {
		kind           status.Mistake
		count, decided uint64
		want           status.Severity
	}{
		{status.PlainToTLS, 2, 0, status.Notice},
		{status.PlainToTLS, 3, 0, status.Warning},
		{status.PlainToTLS, 9, 1000, status.Notice},
		{status.PlainToTLS, 10, 1000, status.Warning},
		{status.MissingRoute, 3, 3, status.Warning},
		{status.MissingKey, 500, 0, status.Notice}, // a scanner visits a quiet site
		{status.InvalidHeader, 500, 0, status.Notice},
		{status.UnusedTLS, 500, 0, status.Notice},
	} {
		health := status.Health{CallerMistakes: map[status.Mistake]uint64{test.kind: test.count}}
		f := findings{Cluster: &status.Cluster{
			Nodes:   []status.Node{{ID: "a", Health: health}},
			Traffic: []status.Counts{{Allowed: test.decided}},
		}}
		f.ofMistakes()
		if len(f.found) != 1 || f.found[0].Severity != test.want {
			t.Errorf("%+v: got %v", test, f.found)
		}
	}
}

func TestStrayChecksWithoutARouteAreNotReported(t *testing.T) {
	health := status.Health{CallerMistakes: map[status.Mistake]uint64{status.MissingRoute: strayRequests}}
	f := findings{Cluster: &status.Cluster{Nodes: []status.Node{{ID: "a", Health: health}}}}
	f.ofMistakes()
	if len(f.found) != 0 {
		t.Errorf("got %v", f.found)
	}
}
