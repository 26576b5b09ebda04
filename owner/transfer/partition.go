package transfer

import (
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// partition is what a core knows of one partition. The phase is the same in the table:
//
//   - None: this node has no counters of it.
//   - Replica: it keeps what the holder sends, what it has handed off, or what it has read from its disk.
//   - Acquiring: it owns the partition and collects the counters from everybody, in a
//     round. If another turns out to be the owner, it goes back to the phase before.
//   - Holding: it decides. There may be a round with another that held as well.
//   - Released: it has stopped deciding, and keeps the counters as they are until another
//     has said that it holds them.
type partition struct {
	phase       owner.Phase
	before      owner.Phase       // in Acquiring: None, Replica or Released
	round       *round            // in Acquiring; in Holding, or nil
	release     release           // in Released
	replica     replica           // from Holding or backUp until the Ack, or the Drop at the latest; see handleAck
	keptAt      int64             // when this node last added counters to its replica that the holder relies on
	disk        disk              // in Replica, and in Acquiring after that
	complete    bool              // this node has held the partition or received a whole replica, and still has the counters
	wanted      bool              // checks wait for it
	holder      membership.NodeID // who has it, as far as this node has heard
	pulledAt    int64             // when an owner last pulled counters from this node
	interrupted int64             // when the fence released it during a split wait; 0 once it is held or given away
	intactSince int64             // from Holding until the Ack; 0 if another node may have decided since; see intact.go
	tenure      tenure            // from Holding until the Ack
	soleSender  soleSender        // of the replica; see hasNothingNew
	// taken is the releases of others that the counters contain, or did when they left
	// here: a node whose Ack was lost will ask.
	taken map[membership.NodeID]Release
}

// decided says that the counters here are no replica of another's.
func (pt *partition) decided() bool { return pt.phase == owner.Holding || pt.phase == owner.Released }

// review brings a partition's phase in line with who owns it now. A holder
// changes nothing here: it decides until it is asked.
func (c *Core) review(p int) {
	pt := &c.parts[p]
	switch pt.phase {
	case owner.None, owner.Replica:
		if c.owns(p) {
			c.acquire(p)
		}
	case owner.Acquiring:
		if !c.owns(p) {
			c.giveUp(p)
		}
	case owner.Holding:
		if pt.round != nil && !c.owns(p) {
			c.endRound(p)
		}
		c.appoint(p)
	case owner.Released:
		if c.owns(p) && c.lacksRecipient(pt) {
			c.acquire(p)
		}
	}
	switch {
	case pt.backsUp():
		c.appoint(p)
	case pt.phase != owner.Holding:
		c.finishStream(p)
	}
}

// hold begins to decide for a partition. The ledger opens first, so that no reply skips the replica.
func (c *Core) hold(p int) {
	c.parts[p].interrupted = 0
	c.ledgers[p].open()
	c.cfg.Store.SetIntactSince(p, c.parts[p].intactSince)
	c.beginLine(p)
	c.setPhase(p, owner.Holding)
	c.appoint(p)
	if r := &c.parts[p].replica; r.backup {
		r.backup = false
		c.restartSnapshot(p)
	}
}

func (c *Core) setPhase(p int, ph owner.Phase) {
	c.phaseChanges++
	c.parts[p].phase = ph
	c.inPlace = false
	c.cfg.Store.SetPhase(p, ph)
	if ph == owner.None || ph == owner.Holding {
		c.parts[p].disk = disk{later: c.parts[p].disk.later}
		c.parts[p].complete = ph == owner.Holding
	}
	switch ph {
	case owner.None, owner.Replica:
		c.parts[p].tenure = tenure{}
		c.parts[p].intactSince = 0
	case owner.Acquiring, owner.Holding:
		c.parts[p].soleSender = soleSender{}
	}
	c.wakeChecks(p)
}

func (c *Core) wakeChecks(p int) {
	if c.parts[p].wanted {
		c.parts[p].wanted = false
		c.do(Wake{p})
	}
}
