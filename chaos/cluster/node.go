package cluster

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/ringlimit/ringlimit/chaos/attack"
	"github.com/ringlimit/ringlimit/chaos/cgroup"
	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/load"
	"github.com/ringlimit/ringlimit/chaos/mounts"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// The standard ports; every node has a host of its own. Those by which nodes find
// each other are exported for package netns, which cuts links.
const (
	httpPort  = "7700"
	grpcPort  = "7701"
	adminPort = "7704"

	PeerPort   = "7702" // for checks and hand-overs
	GossipPort = "7703"
)

// Node is one member of the cluster, through all its restarts. Safe for
// concurrent use.
type Node struct {
	Number int
	Name   string
	Variant

	cluster *Cluster
	place   Place
	group   *cgroup.Group // nil: neither its memory nor its CPU time can be limited
	view    *mounts.View  // nil: it sees the file system as we do
	http    *http.Client
	life    atomic.Pointer[load.Life] // of its latest process, until that is told to end

	mu     sync.Mutex
	proc   *launch.Process // nil: never started
	state  state
	logged int64 // bytes of its log that are of earlier processes
	health health
}

// state is what the harness did to a node last.
type state uint8

const (
	down state = iota
	up
	leaving // told by SIGTERM
	paused
)

// Gossip is the address by which others join.
func (n *Node) Gossip() string { return net.JoinHostPort(n.place.Host, GossipPort) }

// HTTP is the address of its HTTP port.
func (n *Node) HTTP() string { return net.JoinHostPort(n.place.API, httpPort) }

// GRPC is the address of its gRPC port.
func (n *Node) GRPC() string { return net.JoinHostPort(n.place.API, grpcPort) }

// Address is the node's, as the others see it.
func (n *Node) Address() netip.Addr { return netip.MustParseAddr(n.place.Host) }

// Ports lists the ports that can be attacked, that of HTTP first.
func (n *Node) Ports() []attack.Port {
	port := func(network, host, number string) attack.Port {
		return attack.Port{Network: network, Address: net.JoinHostPort(host, number), Dial: n.place.Dial}
	}
	return []attack.Port{
		port("tcp", n.place.API, httpPort), port("tcp", n.place.API, grpcPort), port("tcp", n.place.API, adminPort),
		port("tcp", n.place.Host, PeerPort), port("tcp", n.place.Host, GossipPort), port("udp", n.place.Host, GossipPort),
	}
}

// Log is the file with all that the node prints.
func (n *Node) Log() string { return filepath.Join(n.cluster.Dir, n.Name+".log") }

// secret is the file with the secret of the node's cluster, or the folder with its secrets.
func (n *Node) secret() string {
	if n.Secret {
		return n.cluster.alienSecret()
	}
	if n.Region != "" {
		return cmp.Or(n.Secrets, n.cluster.regionFile(n.Region, "secret-file"))
	}
	return cmp.Or(n.Secrets, n.cluster.secret())
}

func (n *Node) currentState() state {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.state
}

// Running says that there is a process which was not told to end.
func (n *Node) Running() bool {
	s := n.currentState()
	return s == up || s == paused
}

// Frozen reports whether the node is between Pause and Resume.
func (n *Node) Frozen() bool { return n.currentState() == paused }

// Leaving reports whether the node's process was told to end, and has not ended yet.
func (n *Node) Leaving() bool { return n.currentState() == leaving }

// Down says that there is no process.
func (n *Node) Down() bool { return n.currentState() == down }

// start runs the node, which joins by the addresses in join. It does not wait
// for it to be ready. ahead is by how much its monotonic clocks are set forward.
func (n *Node) start(join []string, ahead time.Duration) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.state != down {
		return fmt.Errorf("%s runs already", n.Name)
	}
	command := n.command(join, ahead)
	n.cluster.History.Mark(history.Event{Kind: history.Started, Node: n.Number, Text: n.Name, Refused: n.Refused})
	n.logged = n.logSize()
	p, err := n.cluster.Group.Start(n.Log(), command[0], command[1:]...)
	if err != nil {
		return err
	}
	n.proc, n.state = p, up
	n.life.Store(load.NewLife())
	go n.watch(p, n.group.Kills())
	return nil
}

func (n *Node) command(join []string, ahead time.Duration) []string {
	if n.cluster.Service != nil {
		return n.serviceCommand()
	}
	command := slices.Concat(n.place.Through, n.view.Through())
	if ahead > 0 {
		seconds := fmt.Sprint(int(ahead.Seconds()))
		command = append(command, "unshare", "--time", "--monotonic", seconds, "--boottime", seconds)
	}
	command = append(command, n.group.Through()...)
	if files := n.cluster.Files; files > 0 {
		command = append(command, "prlimit", fmt.Sprint("--nofile=", files), "--")
	}
	// The harness stops asking a node as soon as it is not ready, so the node need not wait
	// for that.
	command = append(command, "env", "RINGLIMIT_SHUTDOWN_DELAY=1s")
	zones := n.cluster.Zones
	if len(zones) > 0 {
		command = append(command, "RINGLIMIT_ZONE="+zones[n.Number%len(zones)])
	}
	if n.Env != "" {
		command = append(command, n.Env)
	}
	command = append(command, n.program(), "serve",
		"--name", n.Name, "--rules", cmp.Or(n.Rules, n.cluster.rules()), "--secret-file", n.secret(),
		"--http", n.HTTP(), "--grpc", n.GRPC(), "--admin", net.JoinHostPort(n.place.API, adminPort),
		"--peer", net.JoinHostPort(n.place.Host, PeerPort), "--gossip", n.Gossip())
	command = append(command, n.dataFlags()...)
	command = append(command, n.Certificates...)
	command = append(command, n.regionFlags()...)
	for _, a := range join {
		command = append(command, "--join", a)
	}
	command = append(command, n.cluster.Flags...)
	return append(command, n.Flags...)
}

// watch notes the process's end. kills is how often one of this node had been
// ended for its memory before this one began.
func (n *Node) watch(p *launch.Process, kills int) {
	<-p.Done()
	if !n.cluster.closing() { // else ended by the harness, which is done
		e := history.Event{Kind: history.Exited, Node: n.Number, Text: n.Name, Code: p.ExitCode()}
		if n.group.Kills() > kills {
			e.Why = ", out of memory"
		}
		n.cluster.History.Mark(e)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.state = down // only now, so that the event is there before the state
	n.health = health{}
}

// signal sends s and notes kind.
func (n *Node) signal(s syscall.Signal, kind history.Kind, next state, keys []uint32) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.state == down {
		return fmt.Errorf("%s does not run; it cannot be sent %v", n.Name, s)
	}
	e := history.Event{At: n.cluster.History.Now(), Kind: kind, Node: n.Number, Text: n.Name, Keys: keys}
	if next == leaving {
		n.life.Load().End(e.At)
	}
	if err := n.proc.Signal(s); err != nil {
		return err
	}
	if kind == history.Paused {
		e.At = n.cluster.History.Now() // what was called before may have been under way
	}
	n.cluster.History.Mark(e)
	n.state = next
	return nil
}

// Kill sends SIGKILL. keys are those that the node owned, if that was asked for.
// One that was told to go, and is gone, was quicker.
func (n *Node) Kill(keys []uint32) error {
	if n.Down() {
		return nil
	}
	return n.signal(syscall.SIGKILL, history.Killed, leaving, keys)
}

// Terminate sends SIGTERM.
func (n *Node) Terminate() error {
	return n.signal(syscall.SIGTERM, history.Terminate, leaving, nil)
}

// Pause sends SIGSTOP.
func (n *Node) Pause() error { return n.signal(syscall.SIGSTOP, history.Paused, paused, nil) }

// Throttle limits the node to a percentage of one core; 0 removes the limit. The cluster must have CPU cgroups.
func (n *Node) Throttle(percent int) error { return n.group.Throttle(percent) }

// ThrottleSmoothly is like Throttle, but stalls the node as briefly as possible.
func (n *Node) ThrottleSmoothly(percent int) error { return n.group.ThrottleSmoothly(percent) }

// Resume sends SIGCONT.
func (n *Node) Resume() error { return n.signal(syscall.SIGCONT, history.Resumed, up, nil) }
