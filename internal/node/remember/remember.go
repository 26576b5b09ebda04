// Package remember keeps what a node has to know after a restart: the members, the cluster record and its own name.
package remember

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/files/hungdisk"
	"github.com/ringlimit/ringlimit/internal/node/lifecycle"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// Config has what Files needs from the start.
type Config struct {
	DataDir string // empty if nothing is written
	// Following reports whether another process has DataDir, so that nothing may be written yet. It may be nil.
	Following func() bool
	Elastic   bool
	State     func() lifecycle.State
	Logger    *slog.Logger
}

// Parts are the parts of a node that are made after its Files.
type Parts struct {
	Roster Roster
	Driver Driver
	Birth  func() live.Birth // returns the cluster record
}

// Roster knows the members. The methods are documented in package roster.
type Roster interface {
	Me() membership.Member
	Members() []membership.Member
	WithMissing([]membership.Member) membership.View
	Update(func(*membership.Member)) error
}

// Driver knows the members' states sooner than gossip does. The methods are documented at driver.Driver.
type Driver interface {
	Self() transfer.Record
	Records() []transfer.Record
	Patience() time.Duration
}

// Files keeps the member list, the cluster record and the node's name in the data directory.
type Files struct {
	cfg   Config
	parts Parts

	guard      hungdisk.Guard // makes every write
	savedBirth live.Birth     // the cluster record in the data directory; only Run uses it
	lastServed *sighting      // the last sighting made while the node served, or nil; only Run uses it

	list         atomic.Pointer[bootstrap.List] // of members
	listing      sync.Mutex                     // held to change the list
	listUnsaved  bool                           // the last write of the list failed; guarded by listing
	listFinal    bool                           // other nodes have taken over, so the list no longer changes; guarded by listing
	listOutdated chan struct{}                  // signals that the list may have to change
}

// Open reads the member list.
func Open(cfg Config) *Files {
	f := &Files{cfg: cfg, listOutdated: make(chan struct{}, 1)}
	f.list.Store(new(bootstrap.List))
	if cfg.DataDir != "" {
		f.loadList()
	}
	return f
}

// Connect must be called while parts.Birth still returns the record in the data directory. Until then, only List,
// Review and RecordName may be used.
func (f *Files) Connect(parts Parts) {
	f.parts = parts
	f.savedBirth = parts.Birth()
}

func (f *Files) isFollowing() bool { return f.cfg.Following != nil && f.cfg.Following() }

func (f *Files) mayWrite() bool { return f.cfg.DataDir != "" && !f.isFollowing() }

// List returns the remembered members.
func (f *Files) List() *bootstrap.List { return f.list.Load() }

// Review makes Run check whether the members or the cluster record have changed.
func (f *Files) Review() { timing.Signal(f.listOutdated) }

// RecordDeparture writes the last list of a node whose counters other nodes have taken over.
func (f *Files) RecordDeparture() error {
	_, err := f.updateList(f.sightMembers(), true)
	return err
}

// loadList reads which members owned counters when this node ran last.
func (f *Files) loadList() {
	list, err := bootstrap.Load(f.cfg.DataDir)
	if err != nil {
		f.cfg.Logger.Warn("the member list in the data directory is damaged", "error", err)
	}
	f.list.Store(&list)
}

// A sighting is a snapshot of this node and the other members, from which the next list is made.
type sighting struct {
	self membership.Member
	view membership.View
}

func (f *Files) sightMembers() sighting {
	view := f.parts.Roster.WithMissing(f.parts.Roster.Members())
	self := f.parts.Roster.Me()
	self.State = f.parts.Driver.Self().State
	if f.cfg.State().Leaving() {
		self.State = membership.Draining // also while it stands in
	}
	return sighting{self, view}
}

// updateList computes the list from a sighting, and writes the list if it has changed. gone means that other nodes have
// taken over all of this node's counters. After a call with gone set, further calls do nothing.
func (f *Files) updateList(seen sighting, gone bool) (changed bool, err error) {
	f.listing.Lock()
	defer f.listing.Unlock()
	if f.listFinal {
		return false, nil
	}
	f.listFinal = gone
	self, was := seen.self, f.list.Load()
	list := was.Next(self, seen.view, gone)
	// A write that timed out may reach the disk later. So if a member left and came back in the meantime,
	// the file may lack that member although the list has not changed.
	rewrite := f.listUnsaved && self.State == membership.Serving
	if list.Equal(*was) && (!rewrite || f.isFollowing()) {
		return false, nil
	}
	f.listUnsaved = f.listUnsaved || f.isFollowing()
	if f.mayWrite() {
		err := f.guard.Write(0, func() error { return list.Save(f.cfg.DataDir) })
		f.listUnsaved = err != nil
		if err != nil {
			return false, err
		}
	}
	f.list.Store(&list)
	return true, nil
}

// SeesStandIn reports whether an owner that gossip still shows as serving may be a stand-in, whose
// announcement that it drains is on its way. A list that named only a stand-in would keep the
// cluster from starting without that node.
func (f *Files) SeesStandIn() bool {
	view := membership.View{Members: f.parts.Roster.Members()}
	for _, r := range f.parts.Driver.Records() {
		shown, ok := view.Find(r.ID)
		if ok && shown.Owns() && r.State == membership.Serving && r.Seq > shown.Seq {
			return true
		}
	}
	return false
}

// saveBirth writes the cluster record if it has changed.
func (f *Files) saveBirth() error {
	b := f.parts.Birth()
	if !f.mayWrite() || b == f.savedBirth {
		return nil
	}
	err := f.guard.Write(0, func() error { return b.Save(f.cfg.DataDir) })
	if err != nil {
		return err
	}
	f.savedBirth = b
	return nil
}

// RecordName notes in the data directory that this node runs on it. A follower does so too, because the other process
// may list it as its successor.
func (f *Files) RecordName(name membership.NodeID) {
	if f.cfg.DataDir == "" {
		return
	}
	err := f.guard.Write(0, func() error { return bootstrap.RecordName(f.cfg.DataDir, name) })
	if err != nil {
		f.cfg.Logger.Warn("cannot write the node's name to the data directory; if the node restarts under another name, it will wait for the old name", "error", err)
	}
}
