package sim

import "testing"

// resume pauses a node until the others have taken over. From the moment that it resumes, an owner must answer every
// check at every node.
//
// No probes wait in the node's sockets. The others therefore ignore its first heartbeats, as they do if those
// heartbeats leave before the node has read its sockets.
func resume(w *world) {
	w.cfg.Calm = true
	paused := w.shuffled()[0]
	lasts := 8*s + w.between(0, 100*ms) // the pause may end at any time between two beats
	w.loses(paused)
	w.suspend(paused, lasts)
	for _, n := range w.nodes {
		w.cut[link{n, paused}] = true
	}
	w.pass(lasts)
	for _, n := range w.nodes {
		w.heal(link{n, paused})
	}

	before := w.unanswered
	for range 6 {
		for _, n := range w.nodes {
			for _, k := range w.keys[:13] {
				w.ask(n, k)
			}
		}
		w.pass(20 * ms)
	}
	w.pass(patience)
	if w.unanswered > before {
		w.wrong("%d checks got no owner's answer after %s resumed", w.unanswered-before, paused.id)
	}
}

func TestOwnersAnswerWhenANodeResumes(t *testing.T) {
	tell(t, map[string]story{
		"two nodes":   {nodes: 2, happen: resume},
		"three nodes": {nodes: 3, happen: resume},
		"zones":       {nodes: 6, zones: 3, happen: resume},
	})
}
