package limiter

import (
	"flag"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

var releasedSource = flag.String("released-source", "", "the absolute `path` of the previous release's source")

const deployUsers = 30

// serviceLimits has the limit of each route of testdata/service.
var serviceLimits = map[string]int{"/small": 8, "/large": 21}

// A deployment runs the replicas of testdata/service, each with its own data directory.
type deployment struct {
	t         *testing.T
	dir       string
	group     launch.Group
	http      []string
	peer      []string
	gossip    []string
	processes []*launch.Process
	allowed   map[visitor]int
}

type visitor struct {
	route string
	user  int
}

func newDeployment(t *testing.T, size int) *deployment {
	t.Helper()
	addresses, err := launch.FreeAddresses(3 * size)
	if err != nil {
		t.Fatal(err)
	}
	d := &deployment{
		t: t, dir: t.TempDir(), processes: make([]*launch.Process, size), allowed: map[visitor]int{},
		http: addresses[:size], peer: addresses[size : 2*size], gossip: addresses[2*size:],
	}
	writeFile(t, filepath.Join(d.dir, "secret"), secret)
	t.Cleanup(d.group.Kill)
	return d
}

func (d *deployment) start(replica int, program string) {
	d.t.Helper()
	command := launch.Command{Args: []string{program, d.http[replica]}}
	command = command.With("RINGLIMIT_DATA_DIR=" + filepath.Join(d.dir, fmt.Sprint(replica)))
	if size := len(d.processes); size > 1 {
		command = command.With(
			fmt.Sprint("RINGLIMIT_NAME=app-", replica), fmt.Sprint("RINGLIMIT_EXPECT=", size),
			"RINGLIMIT_SECRET_FILE="+filepath.Join(d.dir, "secret"),
			"RINGLIMIT_JOIN="+strings.Join(d.gossip, ","), "RINGLIMIT_PEER="+d.peer[replica], "RINGLIMIT_GOSSIP="+d.gossip[replica],
			"RINGLIMIT_DEADLINE=10s") // on a busy machine, on_failure must not decide
	}
	process, err := d.group.Launch(command)
	if err != nil {
		d.t.Fatal(err)
	}
	d.processes[replica] = process
}

func (d *deployment) awaitReady() {
	d.t.Helper()
	for replica, process := range d.processes {
		if err := process.AwaitStatus(d.t.Context(), "http://"+d.http[replica]+"/ready", http.StatusOK); err != nil {
			d.t.Fatal(err)
		}
	}
}

func (d *deployment) stop(replica int) {
	d.t.Helper()
	if err := d.processes[replica].Signal(syscall.SIGTERM); err != nil {
		d.t.Fatal(err)
	}
	select {
	case <-d.processes[replica].Done():
	case <-time.After(time.Minute):
		d.t.Fatalf("replica %d does not stop", replica)
	}
}

// visit makes the first users send some requests to each route. It asks only replicas that run.
func (d *deployment) visit(users, times int) {
	d.t.Helper()
	var running []string
	for replica, process := range d.processes {
		if !process.Ended() {
			running = append(running, d.http[replica])
		}
	}
	if len(running) == 0 {
		return
	}
	for route := range serviceLimits {
		for i := range users * times {
			d.send(running[i%len(running)], visitor{route, i / times})
		}
	}
}

func (d *deployment) send(address string, v visitor) {
	d.t.Helper()
	r, err := http.NewRequestWithContext(d.t.Context(), http.MethodGet, "http://"+address+v.route, http.NoBody)
	if err != nil {
		d.t.Fatal(err)
	}
	r.Header.Set("User", fmt.Sprint(v.user))
	r.Close = true
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		d.t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusOK {
		d.allowed[v]++
	}
}

// buildService builds testdata/service with the packages of the module in source.
func buildService(t *testing.T, source string) string {
	t.Helper()
	main, err := filepath.Abs("testdata/service/main.go")
	if err != nil {
		t.Fatal(err)
	}
	program, err := launch.BuildPackage(t.Context(), source, main, filepath.Join(t.TempDir(), "service"))
	if err != nil {
		t.Fatal(err)
	}
	return program
}

// Half of the users have used up their limits before the deploy, and the others use them during it.
func TestServiceOfThePreviousReleaseIsReplaced(t *testing.T) {
	if *releasedSource == "" {
		t.Skip("needs -released-source; .ci/run upgrade runs this test")
	}
	released := buildService(t, *releasedSource)
	current := buildService(t, "..")
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size, " replicas"), func(t *testing.T) {
			d := newDeployment(t, size)
			for replica := range size {
				d.start(replica, released)
			}
			d.awaitReady()
			d.visit(deployUsers/2, serviceLimits["/large"])

			// Until the last replica is upgraded, the previous release reads what this version has handed off and written.
			for _, program := range []string{current, released} {
				for replica := range size - 1 {
					d.stop(replica)
					d.start(replica, program)
					d.awaitReady()
					d.visit(deployUsers, 1)
				}
			}

			for replica := range size {
				d.stop(replica)
				d.visit(deployUsers, 1)
				d.start(replica, current)
				d.awaitReady()
				d.visit(deployUsers, 1)
			}

			// The counters that both versions have charged must also return from disk.
			for replica := range size {
				d.stop(replica)
			}
			for replica := range size {
				d.start(replica, current)
			}
			d.awaitReady()
			d.visit(deployUsers, serviceLimits["/large"]+1)

			expect(t, "counters", len(d.allowed), deployUsers*len(serviceLimits))
			for v, allowed := range d.allowed {
				expect(t, fmt.Sprint(v), allowed, serviceLimits[v.route])
			}
		})
	}
}
