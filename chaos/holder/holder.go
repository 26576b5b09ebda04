// Package holder is a part of the test harness that makes Linux namespaces that have no names: each lives as long as
// a process that holds it, so that none is left behind whatever becomes of the harness, and nothing of this
// machine's own is touched.
//
// This package is part of the test harness: programs should use the packages ringlimit (to embed a node),
// client (to call a cluster) and ringlimittest (in tests) instead.
package holder

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// ErrUnable is why there are no namespaces here. A scenario that needs them is skipped.
var ErrUnable = errors.New("namespaces cannot be made here")

// Kind is what a namespace is about.
type Kind string

// The kinds, as /proc/PID/ns has them.
const (
	Network Kind = "net"
	Mounts  Kind = "mnt"
)

// option is how unshare and nsenter call the kind.
func (k Kind) option() string { return map[Kind]string{Network: "--net", Mounts: "--mount"}[k] }

// Namespace is named by the id of the process that holds it.
type Namespace struct {
	PID  int
	kind Kind
}

// Path is the file that stands for the namespace.
func (n Namespace) Path() string { return fmt.Sprintf("/proc/%d/ns/%s", n.PID, n.kind) }

// Through is the command that runs another one in the namespace.
func (n Namespace) Through() []string {
	return []string{"nsenter", n.kind.option() + "=" + n.Path(), "--"}
}

// Run runs one command in the namespace; input is what it reads.
func (n Namespace) Run(input string, command ...string) error {
	all := append(n.Through(), command...)
	cmd := exec.Command(all[0], all[1:]...)
	cmd.Stdin = strings.NewReader(input)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(command, " "), err, out)
	}
	return nil
}

// longest is how long a namespace is held, in seconds, if its process is not ended.
const longest = "86400"

// Hold starts a process that holds a new namespace. group ends it; log is the file for what
// it prints.
func Hold(group *launch.Group, log string, kind Kind) (Namespace, error) {
	p, err := group.Start(log, "unshare", kind.option(), "--", "sleep", longest)
	if err != nil {
		return Namespace{}, fmt.Errorf("%w: %w", ErrUnable, err)
	}
	n := Namespace{p.PID(), kind}
	for range 500 {
		select {
		case <-p.Done():
			said, _ := os.ReadFile(log) // a skipped run keeps no logs
			return n, fmt.Errorf("%w: are you root? %s", ErrUnable, bytes.TrimSpace(said))
		case <-time.After(2 * time.Millisecond):
		}
		if n.made() {
			return n, nil
		}
	}
	return n, fmt.Errorf("%w: unshare %s took too long", ErrUnable, kind.option())
}

// made says whether unshare has done all that it had to, and become the command after it.
func (n Namespace) made() bool {
	name, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", n.PID))
	return err == nil && string(bytes.TrimSpace(name)) == "sleep" // else about to end; Hold will see it
}
