package node

import (
	"testing"

	"github.com/ringlimit/ringlimit/internal/observe/watch"
)

func TestOnlyInstancesLogTheAdviceForALargeFleetOnce(t *testing.T) {
	for instance, want := range map[*Instance]int{nil: 0, {}: 1} {
		var log logged
		n := &Node{cfg: Config{Instance: instance, Logger: log.logger()}}
		n.adviseLargeFleet(watch.LargeFleet - 1)
		early := log.count("RINGLIMIT_SERVERS")
		for _, members := range []int{watch.LargeFleet, 1, watch.LargeFleet} {
			n.adviseLargeFleet(members)
		}
		if early != 0 || log.count("RINGLIMIT_SERVERS") != want {
			t.Errorf("want %d lines of advice in:\n%s", want, &log.text)
		}
	}
}
