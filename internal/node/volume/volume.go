// Package volume lets the instances of a service share one data directory, such as a volume of Docker Compose.
//
// Each running instance has a slot, which is a complete data directory. Slot 1 is the shared directory itself, and the
// others are its folders instance-2, instance-3 and so on. When instances are removed, those that remain adopt the
// counters in the abandoned slots. So a deploy may stop all instances, and start any number of new ones.
//
// Slots are never deleted, because two processes could then lock different files with the same name.
package volume

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/owner/disk"
)

const (
	lockFile  = "instance.lock"
	rulesFile = "replicated-rules"
)

// clusterFiles are the files that have the same content in all slots of a running cluster.
var clusterFiles = [...]string{"cluster", "members", "history", rulesFile}

// A Slot is one instance's part of a shared directory.
type Slot struct {
	Number int // from 1

	root string
	lock *os.File // nil unless this instance has the slot
}

// Claim takes a free slot of the directory, or makes a new slot. Only an owner gets a slot that has counters.
// Call Release when the node has ended.
func Claim(root string, isOwner bool) (*Slot, error) {
	known := newestFirst(slots(root))
	for i := 0; ; i++ {
		slot := &Slot{Number: i + 1, root: root}
		if i < len(known) {
			slot = known[i]
		}
		if !isOwner && i < len(known) && disk.HasCounters(slot.Dir()) {
			continue
		}
		claimed, err := slot.claim()
		if err != nil {
			return nil, err
		}
		if !claimed {
			continue
		}
		if slot != known[0] && !disk.HasCounters(slot.Dir()) {
			slot.copyCluster(known[0])
		}
		return slot, nil
	}
}

// newestFirst puts the slots with counters first, and otherwise orders them by the age of their rules. A slot that
// was abandoned long ago lacks the bans and the members since then.
func newestFirst(all []*Slot) []*Slot {
	slices.SortStableFunc(all, func(a, b *Slot) int { return b.rulesTime().Compare(a.rulesTime()) })
	var used, empty []*Slot
	for _, slot := range all {
		if disk.HasCounters(slot.Dir()) {
			used = append(used, slot)
		} else {
			empty = append(empty, slot)
		}
	}
	return append(used, empty...)
}

// slots returns the slots of a directory in the order of their numbers.
func slots(root string) []*Slot {
	all := []*Slot{{Number: 1, root: root}}
	for {
		next := &Slot{Number: len(all) + 1, root: root}
		if _, err := os.Stat(next.Dir()); err != nil {
			return all
		}
		all = append(all, next)
	}
}

// Dir returns the slot's data directory.
func (s *Slot) Dir() string {
	if s.Number == 1 {
		return s.root
	}
	return filepath.Join(s.root, "instance-"+strconv.Itoa(s.Number))
}

// Release gives the slot back.
func (s *Slot) Release() error { return s.lock.Close() }

// claim takes the slot, and reports false if it is in use.
func (s *Slot) claim() (bool, error) {
	if err := os.MkdirAll(s.Dir(), 0o700); err != nil {
		return false, err
	}
	lock, err := disk.TryLock(filepath.Join(s.Dir(), lockFile))
	if lock == nil {
		return false, err
	}
	if disk.InUse(s.Dir()) { // by a node that claims no slot
		return false, lock.Close()
	}
	s.lock = lock
	return true, nil
}

func (s *Slot) rulesTime() time.Time {
	info, err := os.Stat(filepath.Join(s.Dir(), rulesFile))
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// copyCluster makes the slot remember the cluster of another slot. Otherwise the instances that a deploy adds could
// begin an empty cluster before the other instances have started. Hard links are safe, because nodes never change a
// file that has one. A node that lacks a file gets its content from the members.
func (s *Slot) copyCluster(from *Slot) {
	for _, name := range clusterFiles {
		path := filepath.Join(s.Dir(), name)
		temporary := path + ".link"
		if os.Link(filepath.Join(from.Dir(), name), temporary) == nil {
			_ = os.Rename(temporary, path)
		}
		_ = os.Remove(temporary) // it stays if both slots already had the same file
	}
}

func (s *Slot) others() []*Slot {
	return slices.DeleteFunc(slots(s.root), func(other *Slot) bool { return other.Number == s.Number })
}

// AdoptAbandoned calls adopt with the directory of each slot that has counters and no instance.
func (s *Slot) AdoptAbandoned(adopt func(dir string) error) error {
	var errs []error
	for _, other := range s.others() {
		if !disk.HasCounters(other.Dir()) {
			continue
		}
		claimed, err := other.claim()
		if claimed {
			err = adopt(other.Dir())
			err = errors.Join(err, other.Release())
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// NamesPresent returns the nodes that ran in other slots and need not be waited for, because their slot has no
// counters left, or belongs to a node that is present.
func (s *Slot) NamesPresent(isPresent func(membership.NodeID) bool) (all []membership.NodeID) {
	for _, other := range s.others() {
		names := bootstrap.RecordedNames(other.Dir())
		if !disk.HasCounters(other.Dir()) || slices.ContainsFunc(names, isPresent) {
			all = append(all, names...)
		}
	}
	return all
}
