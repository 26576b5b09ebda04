// Package remember keeps what a node has to know after a restart: the members, the cluster record and its own name.
package remember

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/files/hungdisk"
	"github.com/ringlimit/ringlimit/internal/node/lifecycle"
	"github.com/ringlimit/ringlimit/internal/node/roster"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/owner/driver"
	"github.com/ringlimit/ringlimit/rules/live"
)

// Config has what Files needs from the start.
type Config struct {
	DataDir string // empty if nothing is written
	Elastic bool
	Roster  *roster.Roster
	Life    *lifecycle.Lifecycle
	Logger  *slog.Logger
}

// Parts are the parts of a node that are made after its Files.
type Parts struct {
	Driver *driver.Driver
	Faults *roster.Faults
	Birth  func() live.Birth
}

// Files keeps the member list, the cluster record and the node's name in the data directory.
type Files struct {
	cfg   Config
	parts Parts

	Guard hungdisk.Guard // makes every write

	list         atomic.Pointer[bootstrap.List] // of members; see rememberer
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

// Connect must be called before Run.
func (f *Files) Connect(parts Parts) { f.parts = parts }

// List returns the remembered members.
func (f *Files) List() *bootstrap.List { return f.list.Load() }

// Review says that the members or the cluster record may have changed.
func (f *Files) Review() { signal(f.listOutdated) }

// Run writes each change until ctx ends. saved is the cluster record that is in the data directory.
func (f *Files) Run(ctx context.Context, saved live.Birth) {
	(&rememberer{files: f, savedBirth: saved}).run(ctx)
}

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

// Every is the time between two changes of the list, and the moment after which the others
// hear of one: gossip has to tell them first who serves.
const Every = time.Second

// A rememberer keeps the cluster record and the list of members in the data directory up to date.
type rememberer struct {
	files      *Files
	savedBirth live.Birth // the cluster record in the data directory
	lastServed *sighting  // the last sighting made while the node served; nil if it has not served
}

// run writes each change until ctx ends, and pauses after each new list.
func (r *rememberer) run(ctx context.Context) {
	f := r.files
	defer r.finish()
	for failed := false; ; {
		select {
		case <-f.listOutdated:
		case <-ctx.Done():
			return
		}
		changed, err := r.save(r.observe())
		if err != nil && !failed {
			f.cfg.Logger.Warn("cannot write the member list or the cluster record; retrying", "error", err)
		}
		if failed = err != nil; failed {
			signal(f.listOutdated)
		} else if !changed {
			continue
		}
		if !r.pause(ctx) {
			return
		}
		r.announce()
	}
}

// announce gossips the list's count, so that any later list gets a higher count. The counts only order the lists that
// nodes find on their disks after a restart. An elastic cluster has no disks, and it saves itself the cost: after each
// join or leave, every member would send its announcement to every other member.
func (r *rememberer) announce() {
	f := r.files
	if f.cfg.Elastic {
		return
	}
	_ = f.cfg.Roster.Gossip().Update(func(m *membership.Member) { m.List = f.list.Load().Count }) // fails only when the node leaves
}

// pause waits until the next list may be written, and reports false if ctx ends first. It keeps observing the members,
// because the node may begin to drain during the pause.
func (r *rememberer) pause(ctx context.Context) bool {
	f := r.files
	end := time.After(Every + f.parts.Driver.Patience())
	for outdated := false; ; {
		select {
		case <-f.listOutdated:
			outdated = true
			r.observe()
		case <-end:
			if outdated {
				signal(f.listOutdated)
			}
			return true
		case <-ctx.Done():
			return false
		}
	}
}

// observe returns the current members, and records them if the node serves.
func (r *rememberer) observe() sighting {
	seen := r.files.sightMembers()
	if seen.self.State == membership.Serving {
		r.lastServed = &seen
	}
	return seen
}

func (r *rememberer) save(seen sighting) (listChanged bool, err error) {
	listChanged, err = r.files.updateList(seen, false)
	return listChanged, errors.Join(err, r.files.keepBirth(&r.savedBirth))
}

// finish writes what is still pending once the node has left. A draining node does not update its list, so without this
// write, the list could still name a member that left during the last pause. A restarted node would wait for that member.
func (r *rememberer) finish() {
	f := r.files
	if f.cfg.Life.State() != lifecycle.Left {
		return
	}
	seen := f.sightMembers()
	if r.lastServed != nil {
		seen = *r.lastServed
	}
	if _, err := r.save(seen); err != nil {
		f.cfg.Logger.Warn("cannot write the member list or the cluster record", "error", err)
	}
}

// A sighting is a snapshot of this node and the other members, from which the next list is made.
type sighting struct {
	self membership.Member
	view membership.View
}

func (f *Files) sightMembers() sighting {
	view := f.parts.Faults.WithMissing(f.cfg.Roster.Members())
	self := f.cfg.Roster.Me()
	self.State = f.parts.Driver.Self().State
	if f.cfg.Life.State().Leaving() {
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
	if list.Equal(*was) && !rewrite {
		return false, nil
	}
	if f.cfg.DataDir != "" {
		err := f.Guard.Write(0, func() error { return list.Save(f.cfg.DataDir) })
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
	view := f.cfg.Roster.View()
	for _, r := range f.parts.Driver.Records() {
		shown, ok := view.Find(r.ID)
		if ok && shown.Owns() && r.State == membership.Serving && r.Seq > shown.Seq {
			return true
		}
	}
	return false
}

// keepBirth writes the record of this node's cluster into the data directory, unless kept is it.
func (f *Files) keepBirth(kept *live.Birth) error {
	b := f.parts.Birth()
	if f.cfg.DataDir == "" || b == *kept {
		return nil
	}
	err := f.Guard.Write(0, func() error { return b.Save(f.cfg.DataDir) })
	if err != nil {
		return err
	}
	*kept = b
	return nil
}

// RecordName notes in the data directory that this node runs on it.
func (f *Files) RecordName() {
	if f.cfg.DataDir == "" {
		return
	}
	err := f.Guard.Write(0, func() error { return bootstrap.RecordName(f.cfg.DataDir, f.cfg.Roster.Original().Name()) })
	if err != nil {
		f.cfg.Logger.Warn("cannot write the node's name to the data directory; if the node restarts under another name, it will wait for the old name", "error", err)
	}
}

// signal wakes the reader of c, unless it is to wake up anyway.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
