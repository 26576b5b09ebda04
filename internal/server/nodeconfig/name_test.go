package nodeconfig

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/testkit/hosttest"
)

func TestNodeName(t *testing.T) {
	host := func() (string, error) { return "web-1", nil }
	nameless := func() (string, error) { return "", errors.New("no name") }
	for _, tt := range []struct {
		name     string
		node     settings.Node
		hostname func() (string, error)
		want     string
	}{
		{"given", settings.Node{Name: "n", DataDir: "/nowhere"}, nameless, "n"},
		{"host and port", settings.Node{Gossip: "127.0.0.1:7713"}, host, "web-1-7713"},
		{"no fixed port", settings.Node{Gossip: "127.0.0.1:0"}, host, ""},
		{"no host name", settings.Node{Gossip: "127.0.0.1:7703"}, nameless, ""},
	} {
		got, err := nodeName(&settings.Settings{Node: tt.node}, tt.hostname, slog.New(slog.DiscardHandler))
		if got != tt.want || (err != nil) != (tt.want == "") {
			t.Errorf("%s: got %q, %v, want %q", tt.name, got, err, tt.want)
		}
	}
}

// nameWithDataDir returns the name of a node on the host web-1.
func nameWithDataDir(dir string) (string, error) {
	node := settings.Node{DataDir: dir, Gossip: "127.0.0.1:7713"}
	host := func() (string, error) { return "web-1", nil }
	return nodeName(&settings.Settings{Node: node}, host, slog.New(slog.DiscardHandler))
}

func TestNodeNameWithAReadOnlyDataDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	if err := os.Mkdir(dir, 0o500); err != nil {
		t.Fatal(err)
	}
	if os.Geteuid() == 0 { // root ignores permissions, but cannot create a file in /proc
		hosttest.NeedProc(t)
		dir = "/proc/self"
	}
	if got, err := nameWithDataDir(dir); got != "web-1-7713" || err != nil {
		t.Errorf("got %q, %v, want the host and the port", got, err)
	}
}

func TestNodeNameWithADataDirectoryThatCannotBeCreated(t *testing.T) {
	brokenLink := filepath.Join(t.TempDir(), "volume")
	if err := os.Symlink("missing", brokenLink); err != nil {
		t.Fatal(err)
	}
	if got, err := nameWithDataDir(filepath.Join(brokenLink, "data")); got != "" || err == nil {
		t.Errorf("got %q, %v, want an error", got, err)
	}
}

// For any host name, the node gets a valid name that no other host's node has. A valid host
// name does not change.
func TestLawHostName(t *testing.T) {
	host := rapid.OneOf(
		rapid.StringMatching(`[a-z0-9.-]{55,64}`),
		rapid.StringN(1, 64, 64),
		rapid.Just("web-1"), rapid.Just("büro"), rapid.Just("bäro"), rapid.Just("two words"), rapid.Just("two\twords"), rapid.Just("\xff"))
	rapid.Check(t, func(t *rapid.T) {
		a, b := host.Draw(t, "a"), host.Draw(t, "b")
		if rapid.Bool().Draw(t, "differ in the last letter") {
			b = a[:len(a)-1] + "~"
		}
		port := "-" + strconv.Itoa(rapid.IntRange(1, 65535).Draw(t, "port"))
		name := NameFromHost(a, port)
		if ok, _ := regexp.MatchString(`^[!-.0-~]{1,64}$`, name); !ok || !strings.HasSuffix(name, port) {
			t.Errorf("%q becomes %q", a, name)
		}
		if fits, _ := regexp.MatchString(`^[!-.0-~]*$`, a); fits && len(a+port) <= 64 && name != a+port {
			t.Errorf("%q fits and becomes %q", a, name)
		}
		if (NameFromHost(b, port) == name) != (a == b) {
			t.Errorf("%q and %q become %q and %q", a, b, name, NameFromHost(b, port))
		}
	})
}

func TestKeptID(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new", "data")
	first, err := storedID(dir)
	if err != nil || !regexp.MustCompile(`^node-[0-9a-f]{16}$`).MatchString(first) {
		t.Fatalf("got %q, %v", first, err)
	}
	if second, err := storedID(dir); second != first || err != nil {
		t.Errorf("got %q, %v after a restart, want %q", second, err, first)
	}
	if other, _ := storedID(t.TempDir()); other == first {
		t.Errorf("two folders share the id %q", other)
	}
	left, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil || len(left) != 1 {
		t.Errorf("the folder holds %q, want the id alone", left)
	}
}

func TestDamagedID(t *testing.T) {
	for _, content := range []string{"", "node-", "node-0123456789ABCDEF\n", "node-0123456789abcdef\nx", strings.Repeat("x", 100)} {
		dir := t.TempDir()
		file := filepath.Join(dir, idFile)
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if id, err := storedID(dir); err == nil || !strings.Contains(err.Error(), file) {
			t.Errorf("%q: got %q, %v, want an error that names the file", content, id, err)
		}
		if after, err := os.ReadFile(file); err != nil || string(after) != content {
			t.Errorf("%q: the file was changed to %q", content, after)
		}
	}
}
