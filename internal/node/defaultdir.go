package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/ringlimit/ringlimit/owner/disk"
)

// DefaultDataDir is the data directory of a node that runs alone and whose settings name none. Nobody has asked for
// that directory, so no problem with it keeps the node from starting.
type DefaultDataDir struct {
	Path string
	Err  error // why there is no Path, although the node should have one
}

const (
	// longestOverlap is how long two processes may have the same default directory and still be one deployment.
	longestOverlap = 15 * time.Minute
	// ambiguousFile marks a default directory that two deployments have wanted. It is never loaded again, because
	// after a reboot either of them could be the first to start.
	ambiguousFile = "ambiguous"
)

// reserveDefaultDataDir numbers the nodes of one process that have the same default directory, in the order of their
// starts. Otherwise the second would take the first for a process that it replaces, and continue from its counters.
func (c *Config) reserveDefaultDataDir() (release func() error) {
	first := c.DefaultDataDir.Path
	for number := 2; c.hasDefaultDataDir(); number++ {
		_ = os.MkdirAll(c.DefaultDataDir.Path, 0o700) // useDefaultDataDir reports the problem
		release, err := disk.Reserve(c.DefaultDataDir.Path)
		if err == nil {
			return release
		}
		if !errors.Is(err, disk.ErrInUse) {
			break
		}
		c.DefaultDataDir.Path = fmt.Sprintf("%s#%d", first, number)
	}
	return func() error { return nil }
}

// useDefaultDataDir makes the default directory the node's data directory, if it is usable.
func (c *Config) useDefaultDataDir() {
	path := c.DefaultDataDir.Path
	err := c.DefaultDataDir.Err
	if path != "" {
		err = errors.Join(checkWritable(path), checkUnambiguous(path))
	}
	switch {
	case err != nil:
		c.dropDefaultDataDir(err)
	case path != "":
		c.DataDir = path
		c.Logger.Info("keeping counters, bans and raises in the default data directory", "directory", path)
	}
}

// dropDefaultDataDir makes the node run in memory.
func (c *Config) dropDefaultDataDir(why error) {
	c.DataDir = ""
	c.DefaultDataDir = DefaultDataDir{Err: why}
	c.Logger.Warn(forgetsWarning(why))
}

func (c *Config) hasDefaultDataDir() bool { return c.DefaultDataDir.Path != "" }

func forgetsWarning(why error) string {
	return fmt.Sprintf("a restart will forget usage, bans and raises, because the default data directory cannot be used: %v; "+
		"set RINGLIMIT_DATA_DIR to a directory, or to none", why)
}

func checkWritable(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	probe, err := os.CreateTemp(dir, "probe")
	if err != nil {
		return err
	}
	return errors.Join(probe.Close(), os.Remove(probe.Name()))
}

func checkUnambiguous(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, ambiguousFile)); err == nil {
		return ambiguity(dir)
	}
	return nil
}

func ambiguity(dir string) error {
	return fmt.Errorf("two processes have run with %s for more than %.0f minutes; give each deployment its own RINGLIMIT_NAMESPACE, "+
		"or delete that directory if only one is left", dir, longestOverlap.Minutes())
}

func markAmbiguous(dir string) error {
	return os.WriteFile(filepath.Join(dir, ambiguousFile), []byte(ambiguity(dir).Error()+"\n"), 0o600)
}

// whyForgets returns why a node that should have a default data directory will lose its state, or nil.
func (n *Node) whyForgets() error {
	if n.tenancy.ambiguous.Load() {
		return ambiguity(n.cfg.DataDir)
	}
	return n.cfg.DefaultDataDir.Err
}
