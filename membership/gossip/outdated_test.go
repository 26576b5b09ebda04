package gossip

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringlimit/ringlimit/membership"
)

// The three versions in these tests. Releases up to 0.3.0 accept every level.
func outdated(c *Config) { c.Self.Level, c.MinLevel = 0, 0 }
func previous(c *Config) { c.Self.Level, c.MinLevel = 1, 0 }
func current(c *Config)  { c.Self.Level, c.MinLevel = 2, 1 }

// inEachFormat runs f for each way in which a stream can be encoded.
func inEachFormat(t *testing.T, f func(w *world, format func(*Config))) {
	t.Helper()
	for name, format := range map[string]func(*Config){
		"plain text":   func(*Config) {},
		"cluster name": func(c *Config) { c.Cluster = "a" },
		"secret":       func(c *Config) { c.Cluster, c.Key = "a", key(1) },
	} {
		t.Run(name, func(t *testing.T) {
			withWorld(t, func(w *world) { f(w, format) })
		})
	}
}

// neverSaw fails unless every view that n has had lacks the named node.
func (w *world) neverSaw(n *node, id membership.NodeID) {
	w.t.Helper()
	for _, view := range n.history() {
		if _, found := view.Find(id); found {
			w.t.Fatalf("%s has seen %s", n.name(), id)
		}
	}
}

// turnedAway fails unless n reports exactly the node with this number, and has logged the advice once.
func (w *world) turnedAway(n *node, i int) {
	w.t.Helper()
	if got := n.Outdated(); len(got) != 1 || got[0].Gossip != addr(i) {
		w.t.Errorf("%s has turned away %+v, want %s", n.name(), got, addr(i))
	}
	log := n.log.all()
	if strings.Count(log, "upgrade through 0.9.0, or stop all nodes") != 1 || !strings.Contains(log, fmt.Sprintf("peer=n%d", i)) {
		w.t.Errorf("%s logged:\n%s", n.name(), log)
	}
}

func TestOutdatedNodeCannotJoin(t *testing.T) {
	inEachFormat(t, func(w *world, format func(*Config)) {
		member := w.start(1, format, current)
		old := w.start(2, format, outdated)
		_ = joinFor(old, 5*time.Second)
		time.Sleep(30 * time.Second)
		w.neverSaw(old, "n1")
		w.neverSaw(member, "n2")
		w.turnedAway(member, 2)
		if err := old.Search().Errors[addr(1)]; !errors.Is(err, errTooNew) {
			w.t.Errorf("the outdated node was told: %v", err)
		}

		w.kill(old)
		w.join(w.start(2, format, previous))
		w.eventually(time.Second, "the upgraded node is not reported", func() bool { return len(member.Outdated()) == 0 })
	})
}

func TestOutdatedNodeIsForgotten(t *testing.T) {
	withWorld(t, func(w *world) {
		member := w.start(1, current)
		old := w.start(2, outdated)
		_ = joinFor(old, time.Second)
		w.kill(old)
		w.turnedAway(member, 2)
		time.Sleep(outdatedLasts)
		if left := member.Outdated(); len(left) > 0 {
			w.t.Errorf("it still reports %+v", left)
		}
	})
}

func TestNodeJoinsOnlyWhenNoMemberIsOutdated(t *testing.T) {
	inEachFormat(t, func(w *world, format func(*Config)) {
		old, upgraded := w.start(1, format, outdated), w.start(2, format, previous)
		w.join(upgraded)
		joiner := w.start(3, format, current, joinBy(addr(1), addr(2)))
		_ = joinFor(joiner, 5*time.Second)
		time.Sleep(30 * time.Second)
		w.neverSaw(old, "n3")
		w.neverSaw(upgraded, "n3")
		w.neverSaw(joiner, "n2")
		w.turnedAway(joiner, 1)
		want := []string{addr(1) + " " + errOutdated.text, addr(2) + " " + errBesideOutdated.text}
		if got := joiner.Search().Refused; !slices.Equal(got, want) {
			w.t.Errorf("refused by %q, want %q", got, want)
		}
		if log := old.log.all() + upgraded.log.all(); log != "" {
			w.t.Errorf("the cluster logged:\n%s", log)
		}

		w.kill(old) // its dead record stays in the list of n2
		w.eventually(20*time.Second, "n3 joins", func() bool { return joiner.sees("n2", "n3") })
	})
}

// A member of the previous release that dials a waiting node must not carry news of that node to outdated members.
func TestClusterWithAnOutdatedNodeCannotJoin(t *testing.T) {
	inEachFormat(t, func(w *world, format func(*Config)) {
		old := w.start(1, format, outdated)
		upgraded := w.start(2, format, previous, joinBy(addr(1), addr(3)))
		w.join(upgraded)
		waiting := w.start(3, format, current)
		time.Sleep(30 * time.Second)
		w.neverSaw(old, "n3")
		w.neverSaw(waiting, "n2")
		w.turnedAway(waiting, 1)
	})
}

// The previous release accepts an outdated node. That must not separate it from this version.
func TestOutdatedNodeThatThePreviousReleaseLetsIn(t *testing.T) {
	inEachFormat(t, func(w *world, format func(*Config)) {
		upgraded, member := w.start(1, format, previous), w.start(2, format, current)
		w.join(member)
		w.join(w.start(3, format, outdated))
		time.Sleep(time.Minute)
		w.neverSaw(member, "n3")
		w.turnedAway(member, 3)
		if !member.sees("n1", "n2") || !upgraded.sees("n1", "n2", "n3") || upgraded.log.all() != "" {
			w.t.Errorf("%sn1 logged %q", w, upgraded.log.all())
		}
	})
}

func TestHigherLevelsJoin(t *testing.T) {
	inEachFormat(t, func(w *world, format func(*Config)) {
		w.start(1, format, current)
		w.join(w.start(2, format, previous))
		w.join(w.start(3, format, current, func(c *Config) { c.Self.Level = 15 }))
		w.eventually(5*time.Second, "all meet", func() bool {
			return all(w.nodes, func(n *node) bool { return n.sees("n1", "n2", "n3") && len(n.Outdated()) == 0 })
		})
	})
}

// Whatever a caller sends, reading it must not panic, and encryption must not change the result.
func FuzzReadMembers(f *testing.F) {
	m := membership.Member{ID: "n1", Boot: 1, State: membership.Serving}
	meta, err := encodeMeta(m)
	if err != nil {
		f.Fatal(err)
	}
	entry := encodeMessage(0, listEntry{Name: nodeName(m), Addr: []byte{10, 0, 0, 1}, Port: 7703, Meta: meta})[1:]
	f.Add(append(encodeMessage(pushPullMessage, listHeader{Nodes: 1}), entry...))
	f.Add(encodeMessage(pushPullMessage, listHeader{Nodes: maxMembers + 1}))
	f.Add([]byte{encryptedMessage, 0, 0, 0, 1, 1})
	keys, err := memberlist.NewKeyring(nil, key(1))
	if err != nil {
		f.Fatal(err)
	}
	plain, encrypted := streamFormat{cluster: "a"}, streamFormat{cluster: "a", keys: keys}
	f.Fuzz(func(t *testing.T, message []byte) {
		if forged, _ := encrypted.readMembers(bytes.NewReader(message)); len(forged) > 0 {
			t.Errorf("a message without the secret gave %+v", forged)
		}
		want, _ := plain.readMembers(bytes.NewReader(message))
		got, _ := encrypted.readMembers(bytes.NewReader(encrypted.seal(message)))
		if !slices.Equal(got, want) {
			t.Errorf("the encrypted message gave %+v, want %+v", got, want)
		}
	})
}
