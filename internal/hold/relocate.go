package hold

// Relocate enters the holds of running requests where Config.Locate puts their counters after the seed
// has changed. The new owners learn of them by an acquisition or by the next report.
//
// A serial belongs to one partition, so each hold gets a successor with a new serial. Holds that
// on_failure admitted keep their serial, by which the local table knows them.
func (r *Registry) Relocate() {
	r.seeds.Add(1)
	r.relocate()
}

func (r *Registry) relocate() {
	r.relocating.Lock()
	defer r.relocating.Unlock()
	type move struct{ from, to *part }
	var moves []move
	r.eachShard(func(_ int, s *shard) {
		for _, p := range s.parts {
			if p.state == running && !p.fallback && !r.inPlace(p) {
				successor := *p
				successor.watched = nil
				moves = append(moves, move{p, &successor})
			}
		}
	})
	for _, m := range moves {
		if r.enter(m.to) && !r.replace(m.from, m.to) {
			r.drop(m.to)
		}
	}
}

// inPlace reports whether the part was entered under the current seed.
func (r *Registry) inPlace(p *part) bool {
	id, _ := r.cfg.Locate(p.counter)
	return id == p.id
}

// replace removes p in favor of its successor. It reports false if p has been settled meanwhile.
func (r *Registry) replace(p, successor *part) bool {
	s := r.shard(p.serial)
	s.mu.Lock()
	defer s.mu.Unlock()
	if p.state != running {
		return false
	}
	p.successor = successor
	r.remove(s, p)
	return true
}
