// Package mounts is a part of the test harness that gives each node its own resolver, and a disk that can be full.
// Each node sees its own, in a mount namespace that ends with the harness.
//
// This package is part of the test harness: programs should use the packages ringlimit (to embed a node),
// client (to call a cluster) and ringlimittest (in tests) instead.
package mounts

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"github.com/ringlimit/ringlimit/chaos/holder"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// Config is what the nodes of a cluster get.
type Config struct {
	Resolver string // address of their name server; empty: this machine's
	Disk     int64  // bytes of each node's own file system; 0: it has none
}

// View is the file system as one node sees it. A nil View is this machine's.
type View struct {
	holder.Namespace
	disk string // the folder that the node's own file system is mounted on
}

// New makes the view of a node whose data directory is the folder data, or nil if there is
// nothing to change. Files of the view lie beside that folder.
func New(cfg Config, group *launch.Group, data string) (*View, error) {
	if cfg == (Config{}) {
		return nil, nil
	}
	if _, err := exec.LookPath("mount"); err != nil {
		return nil, fmt.Errorf("%w: %w", holder.ErrUnable, err)
	}
	ns, err := holder.Hold(group, data+".mounts.log", holder.Mounts)
	if err != nil {
		return nil, err
	}
	v := &View{Namespace: ns, disk: data}
	if cfg.Resolver != "" {
		err = v.resolve(data+".resolv.conf", cfg.Resolver)
	}
	if err == nil && cfg.Disk > 0 {
		err = v.Run("", "mount", "-t", "tmpfs", "-o", fmt.Sprintf("size=%d,mode=700", cfg.Disk), "chaos", data)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", holder.ErrUnable, err)
	}
	return v, nil
}

func (v *View) resolve(file, server string) error {
	if err := os.WriteFile(file, []byte("nameserver "+server+"\n"), 0o600); err != nil {
		return err
	}
	return v.Run("", "mount", "--bind", file, "/etc/resolv.conf")
}

// Through is the command that runs another one with this view.
func (v *View) Through() []string {
	if v == nil {
		return nil
	}
	return v.Namespace.Through()
}

// ballast is the file that uses up a disk.
func (v *View) ballast() string {
	return filepath.Join(fmt.Sprintf("/proc/%d/root", v.PID), v.disk, "ballast")
}

// Fill uses up all room on the node's disk, until Free.
func (v *View) Fill() error {
	f, err := os.OpenFile(v.ballast(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err = io.Copy(f, zeros{}); errors.Is(err, syscall.ENOSPC) {
		return nil
	}
	return err
}

// Free gives back what Fill has used up.
func (v *View) Free() error { return os.Remove(v.ballast()) }

// zeros never ends.
type zeros struct{}

func (zeros) Read(b []byte) (int, error) {
	clear(b)
	return len(b), nil
}
