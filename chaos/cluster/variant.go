package cluster

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
)

// Variant is how a node differs from the others.
type Variant struct {
	Region       string   // whose cluster it belongs to, for good; see AddRegion. Empty: there is one cluster
	HostName     string   // of a replica of a Service; it also names the node
	Secret       bool     // it has another secret, so that it cannot join
	Refused      bool     // it must end by itself, because it is refused or crashes on purpose
	Binary       string   // it is another program; empty: it is not
	Rules        string   // it has another rule file; empty: it has not
	Data         string   // it has another data directory than its own; empty: it has not
	Secrets      string   // a folder with the secrets that it accepts; empty: it has that of the cluster alone
	Certificates []string // flags that name the files for the connections between nodes
	Env          string   // a variable of its environment, NAME=value; empty: none
	Flags        []string // further flags; they count more than those of the cluster
}

// outside says that the node is no member of the cluster, whatever it claims.
func (s Variant) outside() bool { return s.Secret || s.Refused }

// program is what the node runs.
func (n *Node) program() string {
	return cmp.Or(n.Binary, n.cluster.Binary)
}

// Change changes how the node is started, from its next start on.
func (n *Node) Change(change func(*Variant)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change(&n.Variant)
}

// AwaitRefused waits until the nodes have ended by themselves, with an exit code
// and a log that says why.
func AwaitRefused(ctx context.Context, why string, nodes ...*Node) error {
	return AwaitEach(ctx, nodes, func(n *Node) error { return n.refusal(why) })
}

func (n *Node) refusal(why string) error {
	if !n.Down() {
		return fmt.Errorf("%s runs on, though it should be refused", n.Name)
	}
	log, err := os.ReadFile(n.Log())
	switch {
	case err != nil:
		return err
	case n.proc.ExitCode() <= 0:
		return fmt.Errorf("%s ended with code %d, as if nothing were wrong", n.Name, n.proc.ExitCode())
	case !bytes.Contains(log, []byte(why)):
		return fmt.Errorf("%s ended without saying %q", n.Name, why)
	}
	return nil
}
