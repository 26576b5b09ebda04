package node

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
)

func TestAdvertise(t *testing.T) {
	n, err := Start(context.Background(), Config{Name: "n", Peer: "0.0.0.0:0", Gossip: "0.0.0.0:0", Advertise: "127.0.0.2", Secret: make([]byte, 16)})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = n.Leave(context.Background()) }()
	for _, at := range []string{n.PeerAddr(), n.GossipAddr(), n.Members()[0].Peer} {
		if host, _, _ := net.SplitHostPort(at); host != "127.0.0.2" {
			t.Errorf("others are told %s", at)
		}
	}
}

// Templates leave empty entries where there is nobody to join.
func TestNobodyToJoin(t *testing.T) {
	began := time.Now()
	n, err := Start(t.Context(), Config{Name: "n", Peer: "127.0.0.1:0", Gossip: "127.0.0.1:0", Join: []string{"", " "}})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = n.Leave(context.Background()) }()
	if took := time.Since(began); took >= DefaultJoinTimeout || n.Ready() != nil {
		t.Errorf("after %v: %v", took, n.Ready())
	}
}

func TestStartSaysWhatIsWrong(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	good := func() Config { return Config{Name: "n", Peer: "127.0.0.1:0", Gossip: "127.0.0.1:0"} }
	for _, c := range []struct {
		name  string
		spoil func(*Config)
		want  string
	}{
		{"no name", func(c *Config) { c.Name = "" }, "name: must be 1 to 64 bytes"},
		{"name with a slash", func(c *Config) { c.Name = "a/b" }, "name: "},
		{"short secret", func(c *Config) { c.Secret = []byte("short") }, "secret: is 5 bytes long; at least 16"},
		{"a short one of two secrets", func(c *Config) { c.Secrets = [][]byte{make([]byte, 16), []byte("short")} }, "secret: is 5 bytes long; at least 16"},
		{"too many secrets", func(c *Config) { c.Secrets = make([][]byte, 5) }, "secret: 5 secrets are set; at most 4"},
		{"a secret and several", func(c *Config) { c.Secret, c.Secrets = make([]byte, 16), [][]byte{make([]byte, 16)} }, "secret: is set twice"},
		{"hashed names without a secret", func(c *Config) { c.Names = rules.HashedNames }, "names: hashed needs a secret"},
		{"names of no kind", func(c *Config) { c.Names = 7 }, "names: is 7"},
		{"long name", func(c *Config) { c.Name = strings.Repeat("n", 65) }, "name: must be 1 to 64 bytes long, but is 65; choose"},
		{"name with an umlaut", func(c *Config) { c.Name = "gäte way" }, `name: "gäte way" contains 'ä'; use printable ASCII without spaces or slashes, such as "g-te-way"`},
		{"negative memory", func(c *Config) { c.Memory = -1 }, "memory: is -1; must be at least 1"},
		{"negative expect", func(c *Config) { c.Expect = -1 }, "expect: is -1; must be at least 1"},
		{"a long name of the cluster", func(c *Config) { c.Cluster = strings.Repeat("c", 256) }, "cluster: has 256 bytes; at most 255 are allowed"},
		{"a list of zones", func(c *Config) { c.Zone = "a,b" }, `zone: "a,b" contains ','`},
		{"negative deadline", func(c *Config) { c.Deadline = -time.Second }, "deadline: is -1000000000; must be at least 1"},
		{"negative split wait", func(c *Config) { c.SplitWait = -time.Second }, "split-wait: is -1s; to turn the wait off, use NoSplitWait"},
		{"long split wait", func(c *Config) { c.SplitWait = time.Hour }, "split-wait: is 1h0m0s; must be at most 5m"},
		{"advertise with a port", func(c *Config) { c.Advertise = "10.0.0.1:7702" }, `advertise: "10.0.0.1:7702" is not a host`},
		{"advertise all", func(c *Config) { c.Advertise = "::" }, `advertise: "::" is not reachable from other machines`},
		{"advertise link-local", func(c *Config) { c.Advertise = "fe80::1%eth0" }, "advertise: fe80::1%eth0: a link-local address"},
		{"peer link-local", func(c *Config) { c.Peer = "[fe80::1%eth0]:7702" }, "peer: fe80::1%eth0: a link-local address"},
		{"gossip link-local", func(c *Config) { c.Gossip = "[fe80::1%eth0]:7703" }, "gossip: fe80::1%eth0: a link-local address"},
		{"address without port", func(c *Config) { c.Peer = "127.0.0.1" }, `peer: "127.0.0.1" is not host:port`},
		{"wildcard without advertise", func(c *Config) { c.Peer = ":0" }, "peer: "},
		{"peer port in use", func(c *Config) { c.Peer = taken.Addr().String() }, "peer: listen tcp " + taken.Addr().String()},
		{"gossip port in use", func(c *Config) { c.Gossip = taken.Addr().String() }, "gossip: listen tcp " + taken.Addr().String()},
		{"data directory that is a file", func(c *Config) { c.DataDir = file }, "data-dir: mkdir " + file},
		{"join a port that is none", func(c *Config) { c.Join = []string{"host:port"} }, `join: "host:port": the port must be`},
		{"join a URL", func(c *Config) { c.Join = []string{"", "http://10.0.0.1:7700"} }, `join: "http://10.0.0.1:7700": want a member's gossip address without a scheme, like 10.0.0.1:7703`},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg := good()
			c.spoil(&cfg)
			n, err := Start(context.Background(), cfg)
			if err == nil {
				_ = n.Leave(context.Background())
				t.Fatal("started")
			}
			if !strings.Contains(err.Error(), c.want) {
				t.Errorf("%q does not say %q", err, c.want)
			}
			field, _, _ := strings.Cut(c.want, ":")
			if wrong, ok := errors.AsType[*ConfigError](err); !ok || wrong.Field != field {
				t.Errorf("%q is not a *ConfigError of the field %s", err, field)
			}
		})
	}
}

// A value that is probably a mistake causes a warning, but the node starts.
func TestStartWarnsOfLikelyMistakes(t *testing.T) {
	for name, c := range map[string]struct {
		spoil func(*Config)
		want  string
	}{
		"usual":                       {func(*Config) {}, ""},
		"memory without a unit":       {func(c *Config) { c.Memory = 512 }, "memory: 512 bytes is too little to store counters"},
		"deadline without a unit":     {func(c *Config) { c.Deadline = 50 }, "deadline: 50ns is too short for another node to answer; the default is 50ms"},
		"join timeout without a unit": {func(c *Config) { c.JoinTimeout = 10 }, "join timeout: 10ns is too short for another node to answer"},
		"split wait without a unit":   {func(c *Config) { c.SplitWait = 60 }, "split-wait: 60ns is too short"},
		"no split wait":               {func(c *Config) { c.SplitWait = NoSplitWait }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			var log strings.Builder
			cfg := Config{Name: "n", Peer: "127.0.0.1:0", Gossip: "127.0.0.1:0", Logger: slog.New(slog.NewTextHandler(&log, nil))}
			c.spoil(&cfg)
			n, err := Start(t.Context(), cfg)
			if err != nil {
				t.Fatal(err)
			}
			if err := n.Leave(t.Context()); err != nil {
				t.Error(err)
			}
			if got := log.String(); !strings.Contains(got, c.want) || strings.Contains(got, "probably a mistake") != (c.want != "") {
				t.Errorf("the log is %s, want %q", got, c.want)
			}
		})
	}
}
