package live

// By returns write, changed so that the history names its author. Pass the result to [Rules.Commit], which runs one
// write at a time. The other nodes learn the author when they exchange their histories with this node.
func (r *Rules) By(author string, write func() error) func() error {
	return func() error {
		r.store.setAuthor(author)
		defer r.store.setAuthor("")
		return write()
	}
}

func (s *Store) setAuthor(author string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.history.author = author
}

// authorOf returns the author of a change that is being made now. Changes of other nodes may arrive at the same time.
func (h *historian) authorOf(v Version) string {
	if v.Node != h.node {
		return ""
	}
	return h.author
}

// sourceOf returns what has made a change that has no author, or "" if this node cannot tell.
func (h *historian) sourceOf(v Version, hasFileRecords bool) string {
	switch {
	case v.Node != h.node:
		return ""
	case hasFileRecords:
		return "the rule file"
	}
	return "a program"
}
