package live

// By returns write, changed so that the history names its author. Pass the result to [Rules.Commit], which runs one
// write at a time. Only this node learns the author.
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
	s.history.authorNode = s.node
}

// authorOf returns the author of a change that is being made now. Changes of other nodes may arrive at the same time.
func (h *history) authorOf(v Version) string {
	if v.Node != h.authorNode {
		return ""
	}
	return h.author
}
