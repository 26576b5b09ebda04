package mounts

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"go.uber.org/goleak"

	"github.com/ringlimit/ringlimit/chaos/holder"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// view makes a view, or skips the test where that is impossible.
func view(t *testing.T, cfg Config) (v *View, data string) {
	t.Helper()
	group := &launch.Group{}
	t.Cleanup(group.Kill)
	data = filepath.Join(t.TempDir(), "node.data")
	if err := os.Mkdir(data, 0o700); err != nil {
		t.Fatal(err)
	}
	v, err := New(cfg, group, data)
	if errors.Is(err, holder.ErrUnable) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	return v, data
}

// inside runs a shell command with the view.
func inside(t *testing.T, v *View, command string) (string, error) {
	t.Helper()
	all := append(v.Through(), "sh", "-c", command)
	out, err := exec.CommandContext(t.Context(), all[0], all[1:]...).CombinedOutput()
	return string(out), err
}

func TestResolver(t *testing.T) {
	before, _ := os.ReadFile("/etc/resolv.conf") // there may be none
	v, _ := view(t, Config{Resolver: "127.1.2.3"})
	if out, err := inside(t, v, "cat /etc/resolv.conf"); err != nil || out != "nameserver 127.1.2.3\n" {
		t.Errorf("%q, %v", out, err)
	}
	if after, _ := os.ReadFile("/etc/resolv.conf"); !bytes.Equal(before, after) {
		t.Errorf("this machine's own file has changed to %q", after)
	}
}

func TestFullDisk(t *testing.T) {
	v, data := view(t, Config{Disk: 256 << 10})
	write := "head -c 8192 /dev/zero >" + data + "/file"
	for range 2 {
		if out, err := inside(t, v, write); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		if out, err := inside(t, v, "rm "+data+"/file"); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		if err := v.Fill(); err != nil {
			t.Fatal(err)
		}
		if out, err := inside(t, v, write); err == nil {
			t.Errorf("there is room on a full disk: %s", out)
		}
		if err := v.Free(); err != nil {
			t.Fatal(err)
		}
	}
	if all, err := os.ReadDir(data); err != nil || len(all) > 0 {
		t.Errorf("what the node writes is on this machine's disk: %v, %v", all, err)
	}
}

func TestNothingToChange(t *testing.T) {
	v, _ := view(t, Config{})
	if v != nil || v.Through() != nil {
		t.Errorf("the view is %+v", v)
	}
}
