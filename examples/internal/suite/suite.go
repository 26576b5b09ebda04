// Package suite has what the tests of the gateway examples share: one build of ringlimit, and their parallelism.
package suite

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// parallel is the default of go test's -parallel. The tests mostly wait, so it does not depend on the CPUs.
const parallel = "12"

// A Suite runs the tests of one package. The zero value is ready to use.
type Suite struct {
	dir string

	build  sync.Once
	binary string
	err    error
}

// Run runs the tests. Call it from TestMain.
func (s *Suite) Run(m *testing.M) (exitCode int) {
	err := flag.Set("test.parallel", parallel) // m.Run parses the command line later
	if err == nil {
		s.dir, err = os.MkdirTemp("", "ringlimit-examples-")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer func() { _ = os.RemoveAll(s.dir) }()
	return m.Run()
}

// Binary returns the path of ringlimit, which the first call builds under the given name.
func (s *Suite) Binary(name string) (string, error) {
	s.build.Do(func() {
		s.binary, s.err = launch.Build(context.Background(), ".", filepath.Join(s.dir, name))
	})
	return s.binary, s.err
}
