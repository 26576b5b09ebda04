package envoy

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/server"
	"github.com/ringlimit/ringlimit/internal/server/servertest"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
	"github.com/ringlimit/ringlimit/internal/transport/address"
)

func TestRatelimitAloneWarnsOrKeepsCounters(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	servertest.Mount(t, root, "1")
	// pod runs a replica for one call, and returns how often its log recommends a data directory.
	pod := func(name, dataDir, status string) int {
		log, err := os.Create(filepath.Join(t.TempDir(), "log"))
		if err != nil {
			t.Fatal(err)
		}
		defer log.Close()
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		at, wait := startReplica(ctx, t, log, "RUNTIME_ROOT="+root, "RINGLIMIT_NAME="+name, "RINGLIMIT_DATA_DIR="+dataDir)
		servertest.ExpectCalls(t, at.HTTP, status)
		stop()
		wait()
		text, _ := os.ReadFile(log.Name())
		return strings.Count(string(text), "RINGLIMIT_DATA_DIR")
	}
	if warnings := pod("a", "", "200"); warnings != 2 {
		t.Errorf("%d warnings without a data directory, want one at the start and one at the stop", warnings)
	}
	volume := t.TempDir()
	if warnings := pod("b", volume, "200") + pod("c", volume, "429"); warnings != 0 {
		t.Errorf("%d warnings with a data directory", warnings)
	}
}

func TestRatelimitOverridesWaiting(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	servertest.Mount(t, root, "1")
	old := replica(t, "RUNTIME_ROOT="+root, "RINGLIMIT_NAME=old")
	next := replica(t, "RUNTIME_ROOT="+root, "RINGLIMIT_NAME=new", "RINGLIMIT_JOIN="+old.Gossip, "RINGLIMIT_CLUSTER=other",
		"RINGLIMIT_GOSSIP=127.0.0.1:0", "RINGLIMIT_PEER=127.0.0.1:0", "RINGLIMIT_WAIT_FOR_CLUSTER=false")
	servertest.AwaitPage(t, next.HTTP+"/healthcheck", "^200")
}

func TestReplicaThatJoinsWithoutASecretIsUnhealthy(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	servertest.Mount(t, root, "1")
	at := replica(t, "RUNTIME_ROOT="+root, "POD_IP=192.0.2.1", "RINGLIMIT_JOIN=192.0.2.2")
	servertest.AwaitPage(t, at.HTTP+"/healthcheck", "^500.*has no secret")
	if !address.Loopback(at.Peer) || !address.Loopback(at.Gossip) {
		t.Errorf("it listens for peers at %s and %s", at.Peer, at.Gossip)
	}
}

func TestSecondPodWithoutASecretIsUnhealthy(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	servertest.Mount(t, root, "1")
	pod := func(ip, service string) server.Addresses {
		host, port, _ := net.SplitHostPort(service)
		return replica(t, "RUNTIME_ROOT="+root, "POD_IP="+ip, "HOSTNAME=ratelimit-7d9c6b5f4d-x2x9b", "KUBERNETES_SERVICE_HOST=unused",
			"RATELIMIT_SERVICE_HOST="+host, "RATELIMIT_SERVICE_PORT_GRPC="+port)
	}
	withoutPods, err := launch.FreeAddresses(1)
	if err != nil {
		t.Fatal(err)
	}
	first := pod("192.0.2.2", withoutPods[0])
	servertest.AwaitPage(t, first.HTTP+"/healthcheck", "^200")
	servertest.ExpectCalls(t, first.HTTP, "200", "429")
	if !address.Loopback(first.Peer) || !address.Loopback(first.Gossip) {
		t.Errorf("it listens for peers at %s and %s", first.Peer, first.Gossip)
	}
	second := pod("192.0.2.1", first.GRPC)
	servertest.AwaitPage(t, second.HTTP+"/healthcheck", "^500.*has no secret.*192.0.2.2")
}
