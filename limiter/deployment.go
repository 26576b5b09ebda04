package limiter

import (
	"cmp"
	"fmt"
	"sync"
)

// openDeployments has the names of the limiters that are open in this process. Their locks could not tell them from
// the limiter of a process that is being replaced, so they would share their counters.
var openDeployments sync.Map

// reserveDeploymentName returns the name of a limiter's default data directory. Limiters with the same namespace are
// numbered in the order in which the program opens them.
func reserveDeploymentName(namespace string) (name string, release func()) {
	first := cmp.Or(namespace, noNamespace)
	name = first
	for number := 2; ; number++ {
		if _, isTaken := openDeployments.LoadOrStore(name, true); !isTaken {
			return name, sync.OnceFunc(func() { openDeployments.Delete(name) })
		}
		name = fmt.Sprintf("%s~%d", first, number)
	}
}
