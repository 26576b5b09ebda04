package trust

import (
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"testing"

	"go.uber.org/goleak"
	"pgregory.net/rapid"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func derive(names ...string) (all []*Secret) {
	for _, name := range names {
		all = append(all, Derive([]byte(name)))
	}
	return all
}

// meet has a client and a server say a byte to each other. The errors are those of both ends.
func meet(client, server *tls.Config) (atClient, atServer error) {
	near, far := net.Pipe()
	answered := make(chan error, 1)
	go func() {
		defer far.Close()
		answered <- sayHello(tls.Server(far, server))
	}()
	atClient = sayHello(tls.Client(near, client))
	near.Close()
	return atClient, <-answered
}

func sayHello(c *tls.Conn) error {
	if err := c.Handshake(); err != nil {
		return err
	}
	if c.ConnectionState().PeerCertificates == nil {
		return errors.New("the other end has shown nothing")
	}
	said := make(chan error, 1)
	go func() { _, err := c.Write([]byte{1}); said <- err }()
	_, err := c.Read(make([]byte, 1))
	return errors.Join(err, <-said)
}

// Two nodes get on exactly if each accepts what the other uses.
func TestWhoGetsOn(t *testing.T) {
	s := derive("a", "b")
	for _, client := range [][]*Secret{{s[0]}, {s[1]}, {s[0], s[1]}, {s[1], s[0]}} {
		for _, server := range [][]*Secret{{s[0]}, {s[1]}, {s[0], s[1]}, {s[1], s[0]}} {
			c, s := NewSecrets(client), NewSecrets(server)
			want := slices.Contains(server, c.Used()) && slices.Contains(client, s.Used())
			atClient, atServer := meet(c.TLS(nil), s.TLS(nil))
			if got := atClient == nil && atServer == nil; got != want {
				t.Errorf("%v asks %v: %v and %v", client, server, atClient, atServer)
			}
			if !want && !errors.Is(atClient, ErrStranger) && !errors.Is(atServer, ErrStranger) {
				t.Errorf("nobody says that the secret is another one: %v and %v", atClient, atServer)
			}
		}
	}
}

func TestStrangersAreRefused(t *testing.T) {
	node := NewSecrets(derive("a")).TLS(nil)
	without := &tls.Config{InsecureSkipVerify: true}
	if _, atServer := meet(without, node); atServer == nil {
		t.Error("a client without a certificate was let in")
	}
	old := node.Clone()
	old.MinVersion, old.MaxVersion = tls.VersionTLS12, tls.VersionTLS12
	if atClient, _ := meet(old, node); atClient == nil {
		t.Error("TLS 1.2 was accepted")
	}
}

// Whatever secrets the members were given: none uses one that another does not accept, and
// members that know the same use the same.
func TestLawAllAcceptWhatIsUsed(t *testing.T) {
	known := derive("a", "b", "c", "d")
	rapid.Check(t, func(t *rapid.T) {
		list := rapid.Custom(func(t *rapid.T) []*Secret {
			return rapid.Permutation(known).Draw(t, "order")[:rapid.IntRange(1, len(known)).Draw(t, "length")]
		})
		members := rapid.SliceOfN(list, 1, 5).Draw(t, "members")
		accepted := make([][]ID, len(members))
		for i, m := range members {
			for _, s := range m {
				accepted[i] = append(accepted[i], s.ID)
			}
		}
		for _, m := range members {
			used := Choose(m, accepted)
			for _, ids := range accepted {
				if used != nil && !slices.Contains(ids, used.ID) {
					t.Fatalf("%v is used, and not accepted by all", used.ID)
				}
			}
			if used == nil && slices.ContainsFunc(m, func(s *Secret) bool {
				return !slices.ContainsFunc(accepted, func(ids []ID) bool { return !slices.Contains(ids, s.ID) })
			}) {
				t.Fatal("none is used, although there is one that all accept")
			}
		}
	})
}

// A new secret is given to one node after the other, and then the old one is taken away.
func TestRotation(t *testing.T) {
	s := derive("new", "old")
	both, old := []ID{s[0].ID, s[1].ID}, []ID{s[1].ID}
	node := NewSecrets(s[1:])
	node.Give(s)
	for _, step := range []struct {
		members [][]ID
		used    *Secret
	}{
		{[][]ID{both, old, old}, s[1]},
		{[][]ID{both, both, both}, s[0]},
		{[][]ID{both, both, old}, s[1]}, // one has come back with its old file
		{[][]ID{both, both, both}, s[0]},
	} {
		node.Use(step.members)
		if node.Used() != step.used {
			t.Fatalf("%v: %v is used", step.members, node.Used().ID)
		}
	}
	node.Give(s[:1])
	if node.Admits(s[1].Token) || !node.Admits(s[0].Token) {
		t.Error("the old secret is still accepted, or the new one is not")
	}
}

// Who takes the used secret from the file before the others have the new one keeps it in memory.
func TestHastyRotation(t *testing.T) {
	s := derive("new", "old")
	node := NewSecrets(s[1:])
	node.Give(s[:1])
	if node.Use([][]ID{{s[1].ID}}); node.Used() != s[1] || !node.Admits(s[1].Token) {
		t.Fatal("the node has left those behind that have only the old secret")
	}
	if node.Use([][]ID{{s[0].ID}}); node.Used() != s[0] {
		t.Error("the new secret is not used, although all have it")
	}
	if node.Admits(s[1].Token) {
		t.Error("the old secret is accepted for ever")
	}
}

func BenchmarkHandshake(b *testing.B) {
	node := NewSecrets(derive("a")).TLS(nil)
	for b.Loop() {
		if atClient, atServer := meet(node, node); atClient != nil || atServer != nil {
			b.Fatal(atClient, atServer)
		}
	}
}
