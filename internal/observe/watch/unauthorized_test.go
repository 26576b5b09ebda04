package watch

import (
	"testing"

	"github.com/ringlimit/ringlimit/internal/status"
)

func TestRejectedCallersAreForgottenAfterAWindow(t *testing.T) {
	n := newNode()
	for step := range 3 * steps {
		n.CallerMistake(status.WrongCredentials)
		if got, want := n.Unauthorized(), uint64(min(step+1, steps)); got != want {
			t.Fatalf("step %d: got %d, want %d", step, got, want)
		}
		n.Advance()
	}
}
