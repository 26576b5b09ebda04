package requests

import (
	"testing"

	"github.com/ringlimit/ringlimit/limit"
)

// Validate refuses requests that no rule can decide.
func TestRequestCost(t *testing.T) {
	for cost, ok := range map[int64]bool{0: true, 1: true, limit.MaxCost: true, -1: false, limit.MaxCost + 1: false} {
		req := limit.Request{Key: "k", Cost: cost}
		if err := Validate(&req); (err == nil) != ok {
			t.Errorf("cost %d: %v", cost, err)
		}
	}
}
