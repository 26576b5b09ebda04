package live

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/rules"
)

// versionedPeers is a cluster of two nodes, of which the other runs the given version.
type versionedPeers struct {
	Peers
	version string
}

func (versionedPeers) Self() membership.Member { return membership.Member{ID: "a", Version: "(devel)"} }

func (p versionedPeers) Others() []membership.Member {
	return []membership.Member{{ID: "b", Version: p.version}}
}

func TestWhichVersionsMayBeOld(t *testing.T) {
	for version, want := range map[string]bool{
		"": true, "unknown": true, "v0.1.0": true, "v0.2.0": true, "v0.0.0-20261226010358-050f206e9086": true,
		"(devel)": false, "v0.3.0": false, "v0.10.0": false, "v1.0.0": false,
	} {
		peers := versionedPeers{version: version}
		if got := mayBeOld(peers.Others()[0], peers.Self()); got != want {
			t.Errorf("version %q may be old: %t, want %t", version, got, want)
		}
	}
}

func TestLargeDomainWaitsForTheUpgrade(t *testing.T) {
	entries := make([]string, 20_000)
	for i := range entries {
		entries[i] = fmt.Sprintf(`{"key":"k","value":"%0200d"}`, i)
	}
	large := []byte(`{"descriptors":[` + strings.Join(entries, ",") + "]}")
	name := rules.EntityName{Kind: rules.DomainEntity, Name: "edge"}
	store := NewStore("a")
	store.peers = versionedPeers{version: "v0.2.0"}
	_, small, err := store.Put(name, []byte(`{"descriptors":[{"key":"k"}]}`), Precondition{})
	if err != nil {
		t.Fatal(err)
	}

	_, _, err = store.Put(name, large, Precondition{})
	if err == nil || !strings.Contains(err.Error(), "node b runs a version") {
		t.Errorf("beside an old node, the error is %v", err)
	}
	if kept, _ := store.Get(name); kept.Version != small.Version {
		t.Error("the refused domain has replaced the previous one")
	}

	store.peers = versionedPeers{version: "v0.3.0"}
	if _, _, err := store.Put(name, large, Precondition{}); err != nil {
		t.Errorf("after the upgrade, the error is %v", err)
	}
}
