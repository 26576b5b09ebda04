package main

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

const (
	upgradedNodes     = 3
	upgradedCustomers = 60
	upgradedQuota     = 3
	apiKeyPrefix      = "sk_live_"
)

// An upgradedCluster is a cluster of processes that counts by X-API-Key.
type upgradedCluster struct {
	t                         *testing.T
	dir                       string
	group                     launch.Group
	http, admin, peer, gossip []string
	processes                 [upgradedNodes]*launch.Process
}

func newUpgradedCluster(t *testing.T) *upgradedCluster {
	const n = upgradedNodes
	addresses, err := launch.FreeAddresses(4 * n)
	if err != nil {
		t.Fatal(err)
	}
	c := &upgradedCluster{t: t, dir: t.TempDir(), http: addresses[:n], admin: addresses[n : 2*n], peer: addresses[2*n : 3*n], gossip: addresses[3*n:]}
	for name, text := range map[string]string{
		"secret":     "the-secret-of-the-upgraded-cluster",
		"token":      "the-token-of-the-admin",
		"rules.yaml": fmt.Sprintf("tiers: {default: [{name: quota, algorithm: sliding_window_log, limit: %d, window: 24h}]}", upgradedQuota),
		"node.yaml":  "identity: {key: ['header:X-API-Key'], address_limit: 'off'}",
	} {
		if err := os.WriteFile(filepath.Join(c.dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(c.group.Kill)
	return c
}

func (c *upgradedCluster) start(i int, program string) {
	c.t.Helper()
	process, err := c.group.Launch(launch.Command{Dir: c.dir, Args: []string{
		program, "serve", "--config", "node.yaml", "--rules", "rules.yaml", "--secret-file", "secret", "--admin-token-file", "token",
		"--name", fmt.Sprint("node-", i), "--data-dir", fmt.Sprint("data/", i), "--expect", fmt.Sprint(upgradedNodes),
		"--http", c.http[i], "--admin", c.admin[i], "--peer", c.peer[i], "--gossip", c.gossip[i], "--grpc", "127.0.0.1:0",
		"--join", strings.Join(c.gossip, ","), "--deadline", "10s", "--shutdown-delay", "0s", "--log-refusals", "clients",
	}})
	if err != nil {
		c.t.Fatal(err)
	}
	c.processes[i] = process
}

func (c *upgradedCluster) awaitServing() {
	c.t.Helper()
	for i, process := range c.processes {
		if err := process.AwaitStatus(c.t.Context(), "http://"+c.http[i]+"/readyz?serving", http.StatusOK); err != nil {
			c.t.Fatal(err)
		}
	}
}

func (c *upgradedCluster) stop(i int) {
	c.t.Helper()
	if err := c.processes[i].Signal(syscall.SIGTERM); err != nil {
		c.t.Fatal(err)
	}
	<-c.processes[i].Done()
}

// wantStatus sends a request of each customer to a node.
func (c *upgradedCluster) wantStatus(node, want int) {
	for customer := range upgradedCustomers {
		req, _ := http.NewRequestWithContext(c.t.Context(), http.MethodGet, "http://"+c.http[node]+"/v1/authorize", http.NoBody) // the URL is valid
		req.Header.Set("X-API-Key", fmt.Sprintf("%scustomer_%04d", apiKeyPrefix, customer))
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			c.t.Error(err)
			return
		}
		resp.Body.Close()
		if resp.StatusCode != want {
			c.t.Errorf("node %d answers customer %d with status %d, want %d", node, customer, resp.StatusCode, want)
		}
	}
}

// whileDenied runs step, and meanwhile expects the nodes other than skip to deny all customers.
func (c *upgradedCluster) whileDenied(skip int, step func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var load sync.WaitGroup
	defer load.Wait()
	defer cancel()
	load.Go(func() {
		pace := time.NewTicker(50 * time.Millisecond)
		defer pace.Stop()
		for node := 0; ctx.Err() == nil && !c.t.Failed(); node = (node + 1) % upgradedNodes {
			if node != skip {
				c.wantStatus(node, http.StatusTooManyRequests)
				<-pace.C
			}
		}
	})
	step()
}

// awaitLoggedDenials waits until each node has logged a denied client, which it does only at intervals.
func (c *upgradedCluster) awaitLoggedDenials() {
	ctx, cancel := context.WithTimeout(c.t.Context(), 3*time.Minute)
	defer cancel()
	err := launch.Await(ctx, func(context.Context) error {
		for i, process := range c.processes {
			if !strings.Contains(process.Stderr.String(), "client=") {
				return fmt.Errorf("node %d has logged no client", i)
			}
		}
		return nil
	})
	if err != nil {
		c.t.Error(err)
	}
}

// filesWithKeys returns the files of the data directories that contain an API key.
func (c *upgradedCluster) filesWithKeys() (paths []string) {
	_ = filepath.WalkDir(filepath.Join(c.dir, "data"), func(path string, _ fs.DirEntry, _ error) error { // nodes delete files meanwhile
		if content, _ := os.ReadFile(path); bytes.Contains(content, []byte(apiKeyPrefix)) {
			paths = append(paths, path)
		}
		return nil
	})
	return paths
}

func (c *upgradedCluster) backup() []byte {
	c.t.Helper()
	path := filepath.Join(c.dir, "backup")
	var output bytes.Buffer
	args := []string{"backup", path, "--admin", c.admin[0], "--admin-token-file", filepath.Join(c.dir, "token")}
	if run(c.t.Context(), args, func(string) (string, bool) { return "", false }, &output, &output) != 0 {
		c.t.Fatal(&output)
	}
	file, err := os.ReadFile(path)
	if err != nil {
		c.t.Fatal(err)
	}
	return file
}

func TestUpgradeUnderLoad(t *testing.T) {
	if *released == "" {
		t.Skip("needs -released; .ci/run upgrade builds the previous release and runs this test")
	}
	t.Parallel()
	c := newUpgradedCluster(t)
	for i := range upgradedNodes {
		c.start(i, *released)
	}
	c.awaitServing()
	for i := range upgradedQuota {
		c.wantStatus(i%upgradedNodes, http.StatusOK)
	}

	for i := range upgradedNodes {
		c.whileDenied(i, func() {
			c.stop(i)
			c.start(i, "ringlimit")
			c.awaitServing()
		})
	}
	c.whileDenied(-1, c.awaitLoggedDenials)

	if bytes.Contains(c.backup(), []byte(apiKeyPrefix)) {
		t.Error("a new backup has a key")
	}
	for i, process := range c.processes {
		c.wantStatus(i, http.StatusTooManyRequests)
		if log := process.Stderr.String(); strings.Contains(log, apiKeyPrefix) || !strings.Contains(log, "client=~") {
			t.Errorf("the log of node %d has a key, or no hidden name:\n%s", i, log)
		}
	}
	for i := range upgradedNodes {
		c.stop(i)
	}
	if paths := c.filesWithKeys(); paths != nil {
		t.Errorf("after a stop, keys are readable in %s", paths)
	}
}
