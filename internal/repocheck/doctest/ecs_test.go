package doctest

import (
	"encoding/json"
	"strings"
	"testing"
)

// ECS hides a task's memory limit from its containers. Without a limit of the container's own, an embedded node takes
// its share of the whole machine, and ECS kills the task when the counters grow.
func TestECSContainersHaveAMemoryLimit(t *testing.T) {
	found := false
	for _, b := range blocksIn(t, "json") {
		if !strings.Contains(b.text, `"arn:aws:`) {
			continue
		}
		found = true
		var container struct {
			Memory int `json:"memory"`
		}
		if err := json.Unmarshal([]byte(b.text), &container); err != nil {
			t.Fatalf("%s: %v", b.place, err)
		}
		if container.Memory == 0 {
			t.Errorf("%s: the container definition has no memory limit", b.place)
		}
	}
	if !found {
		t.Error("the manual has no container definition for ECS")
	}
}
