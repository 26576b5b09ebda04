package sim

import "fmt"

// zoneFor returns the zone of the machine with this index. The zones take turns.
func (w *world) zoneFor(index int) string {
	if w.cfg.Zones == 0 {
		return ""
	}
	return fmt.Sprint("z", 1+index%w.cfg.Zones)
}

// configuredZone returns the zone that the node's process is told.
func (n *node) configuredZone() string {
	if n.w.cfg.flaw == ignoredZones {
		return ""
	}
	return n.zone
}

// zoneMates returns the processes in a node's zone, including the node's own.
func (w *world) zoneMates(n *node) []*node {
	return w.nodesWhere(func(other *node) bool { return other.up && other.sharesZone(n) })
}

func (n *node) sharesZone(other *node) bool {
	return n == other || n.zone != "" && n.zone == other.zone
}

// victimZone returns the processes of a random zone, unless fewer than two members would still serve without them.
func (w *world) victimZone() []*node {
	n := w.victim()
	if n == nil {
		return nil
	}
	mates := w.zoneMates(n)
	if len(w.victims())-len(mates) < 2 {
		return nil
	}
	return mates
}

// CrashZone kills all processes of one zone at the same moment. Without zones, it is like Crash.
func CrashZone(w *world) { w.crashTogether(w.victimZone()...) }

// PowerOffZone ends all machines of one zone, so that they go silent.
func PowerOffZone(w *world) { w.powerOff(w.victimZone()...) }
