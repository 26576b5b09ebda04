package gossip

import (
	"bytes"
	"io"
	"log"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

func key(b byte) []byte { return bytes.Repeat([]byte{b}, 32) }

// refused returns the reasons in the log of a node that refuses others, or is refused.
func refused(t *testing.T, n *node) []string {
	t.Helper()
	var reasons []string
	for line := range strings.Lines(n.log.all()) {
		if strings.Contains(line, "level=INFO") {
			continue
		}
		_, reason, ok := strings.Cut(strings.TrimSuffix(line, "\"\n"), "reason=\"")
		if !ok || !strings.Contains(line, "this node and another node refused each other") {
			t.Errorf("%s also logged %s", n.name(), line)
		}
		reasons = append(reasons, reason)
	}
	slices.Sort(reasons)
	return reasons
}

// Where two nodes do not fit together, both say once who the other is and what differs, however often
// they try. Silence is something else.
func TestBothEndsSayWhatDiffers(t *testing.T) {
	const (
		otherSecret  = " has a different secret"
		hasSecret    = " has a secret, and this node has none"
		noSecret     = " does not use this node's secret: it has no secret, or is not the gossip port of a node"
		otherCluster = " has another cluster name"
	)
	otherRing := " " + errOtherRing.text
	set := func(key []byte, cluster string, ring uint64) func(*Config) {
		return func(c *Config) { c.Key, c.Cluster, c.Self.Ring = key, cluster, ring }
	}
	for name, c := range map[string]struct {
		member, joiner func(*Config)
		atMember       string // what the member says of the joiner
		atJoiner       string
	}{
		"another secret":             {set(key(1), "a", 7), set(key(2), "a", 7), otherSecret, otherSecret},
		"a secret and none":          {set(key(1), "a", 7), set(nil, "a", 7), noSecret, hasSecret},
		"none and a secret":          {set(nil, "a", 7), set(key(1), "a", 7), hasSecret, noSecret},
		"another name":               {set(key(1), "a", 7), set(key(1), "b", 7), otherCluster, otherCluster},
		"another name, plain text":   {set(nil, "a", 7), set(nil, "b", 7), otherCluster, otherCluster},
		"a name and none":            {set(key(1), "a", 7), set(key(1), "", 7), otherCluster, otherCluster},
		"none and a name":            {set(key(1), "", 7), set(key(1), "a", 7), otherCluster, otherCluster},
		"another name and secret":    {set(key(1), "a", 7), set(key(2), "b", 7), otherCluster, otherSecret},
		"another ring placement":     {set(key(1), "a", 7), set(key(1), "a", 8), otherRing, otherRing},
		"other name, ring and plain": {set(nil, "a", 7), set(nil, "b", 8), otherCluster, otherCluster},
	} {
		t.Run(name, func(t *testing.T) {
			withWorld(t, func(w *world) {
				first, second := w.start(1, c.member), w.start(2, c.member)
				w.join(second)
				joiner := w.start(3, joinBy(addr(1), addr(2), "10.0.0.77:7703"), c.joiner)
				_ = joinFor(joiner, 10*time.Second)
				time.Sleep(2 * time.Minute)
				want := []string{addr(1) + c.atJoiner, addr(2) + c.atJoiner}
				if s := joiner.Search(); !slices.Equal(s.Refused, want) || s.Found || s.Nobody != 0 || s.Errors["10.0.0.77:7703"] != errSilence {
					t.Errorf("%+v, want %q", s, want)
				}
				if got := refused(t, joiner); !slices.Equal(got, want) {
					t.Errorf("the joiner logged %q, want %q", got, want)
				}
				for _, n := range []*node{first, second} {
					got := refused(t, n)
					for i := range got {
						got[i] = strings.Replace(got[i], addr(3), "10.0.0.3", 1) // placements are told with the port
					}
					if !slices.Equal(got, []string{"10.0.0.3" + c.atMember}) {
						t.Errorf("%s logged %q, want %q", n.name(), got, c.atMember)
					}
				}
			})
		})
	}
}

// A member that is restarted with another secret is soon not a member, and all say why, although they
// still send it packets.
func TestRestartWithAnotherSecret(t *testing.T) {
	longtest.Skip(t)
	for name, keys := range map[string][2][]byte{"another": {key(1), key(2)}, "none": {key(1), nil}, "the first": {nil, key(2)}} {
		t.Run(name, func(t *testing.T) {
			withWorld(t, func(w *world) {
				w.start(1, func(c *Config) { c.Key = keys[0] })
				for i := 2; i <= 4; i++ {
					w.join(w.start(i, func(c *Config) { c.Key = keys[0] }))
				}
				w.kill(w.nodes[3])
				again := w.start(4, func(c *Config) { c.Key = keys[1] })
				_ = joinFor(again, 10*time.Second)
				time.Sleep(2 * time.Minute)
				if got := refused(t, again); len(got) != 3 {
					t.Errorf("n4 knows three others, and logged %q", got)
				}
			})
		})
	}
}

// stranger runs memberlist alone, as versions before 0.2.0 do.
func (w *world) stranger(at, cluster string) *memberlist.Memberlist {
	w.t.Helper()
	host, err := w.net.Listen(at)
	if err != nil {
		w.t.Fatal(err)
	}
	mc := memberlist.DefaultLANConfig()
	mc.Name, mc.Label, mc.SecretKey, mc.Transport, mc.Logger = "old", cluster, key(1), host, log.New(io.Discard, "", 0)
	old, err := memberlist.Create(mc)
	if err != nil {
		w.t.Fatal(err)
	}
	return old
}

// An older node of another cluster hangs up without a word. That is not silence, but proxies do it
// too, so it is no refusal. The older node does learn why it is refused.
func TestOlderNodeOfAnotherCluster(t *testing.T) {
	withWorld(t, func(w *world) {
		old := w.stranger(addr(1), "a")
		defer old.Shutdown()
		n := w.start(2, func(c *Config) { c.Key, c.Cluster = key(1), "b" })
		_ = joinFor(n, 5*time.Second)
		if s := n.Search(); s.Errors[addr(1)] != errHungUp || s.Refused != nil || s.Nobody != 0 {
			t.Errorf("%+v", s)
		}
		if _, err := old.Join([]string{addr(2)}); err == nil || !strings.Contains(err.Error(), "remote error: has another cluster name") {
			t.Errorf("the older node got %v", err)
		}
		if got := refused(t, n); !slices.Equal(got, []string{"10.0.0.1 has another cluster name"}) {
			t.Errorf("logged %q", got)
		}
	})
}

// What is no gossip is told once too, and the node serves on.
func TestOtherProtocolsAtTheGossipPort(t *testing.T) {
	for name, key := range map[string][]byte{"plain text": nil, "encrypted": key(1)} {
		t.Run(name, func(t *testing.T) {
			withWorld(t, func(w *world) {
				n := w.start(1, func(c *Config) { c.Key, c.Cluster = key, "a" })
				for range 20 {
					w.sendStream([]byte("GET /healthz HTTP/1.1\r\n\r\n"))
					w.sendStream(nil)
					time.Sleep(time.Second)
				}
				if got := refused(t, n); !slices.Equal(got, []string{"10.0.0.66 " + ErrNoGossip.text}) {
					t.Errorf("logged %q", got)
				}
			})
		})
	}
}

// Who connects and says nothing is a probe of the port, or has given up on a node that stood still.
func TestSilentCallersAreNotLogged(t *testing.T) {
	withWorld(t, func(w *world) {
		n := w.start(1, func(c *Config) { c.Cluster, c.Key = "ours", key(1) })
		w.sendStream(nil)
		time.Sleep(5 * time.Second)
		if log := n.log.all(); log != "" {
			t.Error(log)
		}
	})
}
