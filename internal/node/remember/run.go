package remember

import (
	"context"
	"errors"
	"time"

	"github.com/ringlimit/ringlimit/internal/node/lifecycle"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
)

// listPause is the time between two changes of the list. The other members hear of a change only after the pause,
// because gossip has to tell them first who serves.
const listPause = time.Second

// Run writes each change until ctx ends, and pauses after each new list.
func (f *Files) Run(ctx context.Context) {
	defer f.finish()
	for failed := false; ; {
		select {
		case <-f.listOutdated:
		case <-ctx.Done():
			return
		}
		changed, err := f.save(f.observe())
		if err != nil && !failed {
			f.cfg.Logger.Warn("cannot write the member list or the cluster record; retrying", "error", err)
		}
		failed = err != nil
		if failed {
			timing.Signal(f.listOutdated)
		} else if !changed {
			continue
		}
		if !f.pause(ctx) {
			return
		}
		f.announce()
	}
}

// announce gossips the list's count, so that any later list gets a higher count. The counts only order the lists that
// nodes find on their disks after a restart. An elastic cluster has no disks, and it saves itself the cost: after each
// join or leave, every member would send its announcement to every other member.
func (f *Files) announce() {
	if f.cfg.Elastic {
		return
	}
	_ = f.parts.Roster.Update(func(m *membership.Member) { m.List = f.list.Load().Count }) // fails only when the node leaves
}

// pause waits until the next list may be written, and reports false if ctx ends first. It keeps observing the members,
// because the node may begin to drain during the pause.
func (f *Files) pause(ctx context.Context) bool {
	end := time.After(listPause + f.parts.Driver.Patience())
	for outdated := false; ; {
		select {
		case <-f.listOutdated:
			outdated = true
			f.observe()
		case <-end:
			if outdated {
				timing.Signal(f.listOutdated)
			}
			return true
		case <-ctx.Done():
			return false
		}
	}
}

// observe returns the current members, and records them if the node serves.
func (f *Files) observe() sighting {
	seen := f.sightMembers()
	if seen.self.State == membership.Serving {
		f.lastServed = &seen
	}
	return seen
}

func (f *Files) save(seen sighting) (listChanged bool, err error) {
	listChanged, err = f.updateList(seen, false)
	return listChanged, errors.Join(err, f.saveBirth())
}

// finish writes what is still pending once the node has left. A draining node does not update its list, so without this
// write, the list could still name a member that left during the last pause. A restarted node would wait for that member.
func (f *Files) finish() {
	if f.cfg.State() != lifecycle.Left {
		return
	}
	seen := f.sightMembers()
	if f.lastServed != nil {
		seen = *f.lastServed
	}
	if _, err := f.save(seen); err != nil {
		f.cfg.Logger.Warn("cannot write the member list or the cluster record", "error", err)
	}
}
