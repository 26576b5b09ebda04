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
