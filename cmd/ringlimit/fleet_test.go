package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/server/dev"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

// fleet is a cluster of `serve` processes. The ports of node i begin at base + 10·i, like those
// of `dev`.
type fleet struct {
	t     *testing.T
	base  int
	size  int // how many nodes there are
	group launch.Group
	nodes []*launch.Process // the latest process of each node
	// more returns further arguments for a node; nil: there are none.
	more func(node int) []string
}

// newFleet reserves addresses for size nodes, and starts none. Nodes that run are stopped at
// the end of the test.
func newFleet(t *testing.T, size int, more func(node int) []string) *fleet {
	f := &fleet{t: t, base: ports.take(size * dev.PortsPerNode), nodes: make([]*launch.Process, size), more: more}
	t.Cleanup(f.group.Kill)
	return f
}

// startFleet starts a fleet, and waits until every node sees all others serve.
func startFleet(t *testing.T, size int, more func(node int) []string) *fleet {
	f := newFleet(t, size, more)
	f.startAll(size)
	return f
}

// startAll starts the first nodes, and waits until each of them sees all others serve.
func (f *fleet) startAll(size int) {
	f.size = size
	for i := range size {
		f.start(i)
	}
	for i := range size {
		f.await("all serve", func() bool {
			status, body := f.ask("GET", i, 4, "/v1/members", "")
			return status == http.StatusOK && strings.Count(body, `"state":"serving"`) == size
		})
	}
}

// start starts one node.
func (f *fleet) start(node int) {
	args := []string{"ringlimit", "serve", "--name", fmt.Sprint("node-", node), "--deadline", checkDeadline, "--shutdown-delay", "1s"}
	for at, port := range []string{"--http", "--grpc", "--peer", "--gossip", "--admin"} {
		args = append(args, port, f.address(node, at))
	}
	if node > 0 {
		args = append(args, "--join", f.address(0, 3))
	}
	if f.more != nil {
		args = append(args, f.more(node)...)
	}
	p, err := f.group.Launch(launch.Command{Args: args, Env: os.Environ()})
	if err != nil {
		f.t.Fatal(err)
	}
	f.nodes[node] = p
	f.t.Cleanup(func() {
		if f.t.Failed() {
			f.t.Logf("node-%d:\n%s", node, &p.Stderr)
		}
	})
}

func (f *fleet) signal(node int, signal syscall.Signal) {
	if err := f.nodes[node].Signal(signal); err != nil {
		f.t.Error(err)
	}
}

// end sends a signal, and waits until the node has ended.
func (f *fleet) end(node int, by syscall.Signal) {
	f.signal(node, by)
	<-f.nodes[node].Done()
}

func (f *fleet) address(node, port int) string {
	return fmt.Sprintf("127.0.0.1:%d", f.base+node*dev.PortsPerNode+port)
}

// ask sends a request. If the node does not answer, the status is 0.
func (f *fleet) ask(method string, node, port int, path, body string) (status int, answer string) {
	req, err := http.NewRequest(method, "http://"+f.address(node, port)+path, strings.NewReader(body))
	if err != nil {
		f.t.Fatal(err)
	}
	req.Close = true
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(b)
}

// await asks until ok returns true, or patience is over. The longer it waits, the less often it asks,
// so that it leaves the CPU to the nodes.
func (f *fleet) await(what string, ok func() bool) {
	for began := time.Now(); !ok(); {
		waited := time.Since(began)
		if waited > patience {
			f.t.Errorf("waited in vain: %s", what)
			return
		}
		time.Sleep(time.Millisecond + waited/20)
	}
}

// put changes the default tier at a node: one rule with this limit an hour.
func (f *fleet) put(node int, algorithm string, limit int) {
	f.t.Helper()
	body := fmt.Sprintf(`{"rules":[{"name":"all","algorithm":%q,"limit":%d,"window":"1h"}]}`, algorithm, limit)
	if status, answer := f.ask("PUT", node, 4, "/v1/limits/default", body); status != http.StatusOK && status != http.StatusCreated {
		f.t.Fatalf("PUT: %d %s", status, answer)
	}
}

type told struct {
	Allowed          bool
	Limit, Remaining int
	Source           string
}

func (f *fleet) check(node int, fields string) (v told) {
	status, answer := f.ask("POST", node, 0, "/v1/check", "{"+fields+"}")
	if status == http.StatusOK && json.Unmarshal([]byte(answer), &v) != nil {
		f.t.Errorf("check: %d %s", status, answer)
	}
	return v
}

// inForce waits until all nodes decide by this limit.
func (f *fleet) inForce(limit int) {
	var all sync.WaitGroup
	for i := range f.size {
		all.Go(func() {
			f.await(fmt.Sprintf("limit %d at node-%d", limit, i), func() bool {
				return f.check(i, fmt.Sprintf(`"key":"seen at %d","peek":true`, i)).Limit == limit
			})
		})
	}
	all.Wait()
}

// This test measures how long a change takes from its PUT until all of three processes
// decide by it. Its log has the figures (-v).
func TestAChangeReachesAllProcesses(t *testing.T) {
	t.Parallel()
	f := startFleet(t, 3, nil)
	var took []time.Duration
	for i := range 20 {
		begun := time.Now()
		f.put(i%3, "fixed_window", 1000+i)
		f.inForce(1000 + i)
		took = append(took, time.Since(begun).Round(100*time.Microsecond))
	}
	slices.Sort(took)
	t.Logf("%d changes: median %v, maximum %v", len(took), (took[9]+took[10])/2, took[19])
}

// What was used stays used in each process: a raised limit helps at once, and a lowered one
// refuses without going below zero.
func TestUsedStaysUsedInAllProcesses(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	f := startFleet(t, 3, nil)
	for _, algorithm := range []string{"token_bucket", "fixed_window", "sliding_window_counter", "sliding_window_log"} {
		t.Run(algorithm, func(t *testing.T) {
			for _, c := range []struct {
				from, used, to int
				allowed        bool
				remaining      int
			}{{10_000, 10_000, 15_000, true, 5_000}, {100, 80, 50, false, 0}} {
				key := fmt.Sprintf("%s %d", algorithm, c.from)
				f.put(0, algorithm, c.from)
				f.inForce(c.from)
				if v := f.check(1, fmt.Sprintf(`"key":%q,"cost":%d`, key, c.used)); !v.Allowed || v.Remaining != c.from-c.used {
					t.Fatalf("%+v", v)
				}
				for i := range f.size { // to fill their deny caches
					if v := f.check(i, fmt.Sprintf(`"key":%q,"cost":%d`, key, c.from-c.used+c.from/10)); v.Allowed {
						t.Errorf("node-%d: %+v", i, v)
					}
				}
				f.put(2, algorithm, c.to)
				f.inForce(c.to)
				for i := range f.size {
					v := f.check(i, fmt.Sprintf(`"key":%q,"peek":true`, key))
					// A token bucket has refilled a little in the meantime.
					if v.Allowed != c.allowed || v.Limit != c.to || v.Remaining < c.remaining || v.Remaining > c.remaining+c.to/100 {
						t.Errorf("node-%d: %+v, want allowed %v with %d of %d left", i, v, c.allowed, c.remaining, c.to)
					}
				}
				for i, cost := range []int{c.remaining / 5, c.remaining / 5 * 2, c.remaining / 5 * 2} { // take what is left at once, through each node
					v := f.check(i, fmt.Sprintf(`"key":%q,"cost":%d`, key, max(cost, 1)))
					if v.Allowed != c.allowed || v.Limit != c.to || !c.allowed && v.Remaining != 0 {
						t.Errorf("node-%d: cost %d: %+v, want allowed %v", i, cost, v, c.allowed)
					}
				}
			}
		})
	}
}

// fileOf returns a rule file whose default tier has this limit an hour.
func fileOf(t *testing.T, limit int) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "rules.yaml")
	text := fmt.Sprintf("tiers: {default: [{name: all, algorithm: fixed_window, limit: %d, window: 1h}]}\n", limit)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// versions returns the rules versions in a node's member list, by ID, and that in its own metric.
func (f *fleet) versions(node int) (members map[string]uint64, own string) {
	var list struct {
		Members []struct {
			ID           string
			RulesVersion uint64 `json:"rules_version"`
		}
	}
	_, body := f.ask("GET", node, 4, "/v1/members", "")
	if err := json.Unmarshal([]byte(body), &list); err != nil {
		f.t.Errorf("members: %v: %s", err, body)
	}
	members = map[string]uint64{}
	for _, m := range list.Members {
		members[m.ID] = m.RulesVersion
	}
	_, metrics := f.ask("GET", node, 4, "/metrics", "")
	for line := range strings.Lines(metrics) {
		if value, ok := strings.CutPrefix(line, "ringlimit_rules_version "); ok {
			own = strings.TrimSpace(value)
		}
	}
	return members, own
}

// enforces checks that a node decides by this limit, and that it knows all nodes to have this
// version of the rules.
func (f *fleet) enforces(limit int, version uint64) {
	f.t.Helper()
	f.inForce(limit)
	for i := range f.size {
		f.await(fmt.Sprintf("version %d of all at node-%d", version, i), func() bool {
			members, own := f.versions(i)
			for _, v := range members {
				if v != version {
					return false
				}
			}
			return len(members) == f.size && own == fmt.Sprint(version)
		})
	}
}

// A node that joins is only ready when it has the cluster's rules: it decides its first check
// by them, whatever its own file says.
func TestAProcessThatJoinsHasTheRulesBeforeItIsReady(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	limits := []int{10, 10, 20}
	f := newFleet(t, 3, func(i int) []string { return []string{"--rules", fileOf(t, limits[i])} })
	f.startAll(2)
	f.put(1, "fixed_window", 77)
	f.enforces(77, 1)
	readiness := func(want int) func() bool {
		return func() bool {
			status, _ := f.ask("GET", 2, 0, "/readyz", "")
			return status == want
		}
	}
	// The node that it joins is paused, so that the test is sure to watch it become ready.
	f.signal(0, syscall.SIGSTOP)
	f.start(2)
	f.await("the third is not ready", readiness(http.StatusServiceUnavailable))
	f.signal(0, syscall.SIGCONT)
	f.await("the third is ready", readiness(http.StatusOK))
	if v := f.check(2, `"key":"k"`); v.Limit != 77 {
		t.Errorf("ready, and judges by %+v", v)
	}
	f.size = 3
	f.enforces(77, 1)
}

// Changes of rules survive if all processes end at the same time, by SIGTERM or SIGKILL,
// whatever their rule files say, as long as these do not agree on something new.
func TestRulesOutliveAllProcesses(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	var dirs []string
	limits := []int{10, 10, 10}
	for range 3 {
		dirs = append(dirs, t.TempDir())
	}
	f := startFleet(t, 3, func(i int) []string {
		return []string{"--data-dir", dirs[i], "--rules", fileOf(t, limits[i]), "--drain-timeout", "1s"}
	})
	f.enforces(10, 0)
	for n, by := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		f.put(n, "fixed_window", 70+n)
		f.enforces(70+n, uint64(n+1))
		var all sync.WaitGroup
		for i := range f.size {
			all.Go(func() { f.end(i, by) })
		}
		all.Wait()
		limits = []int{20 + n, 30 + n, 40 + n} // in the files
		f.startAll(3)
		f.enforces(70+n, uint64(n+1))
	}
}
