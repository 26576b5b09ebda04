package document

// ReadJSON reads a rule file that has passed [CheckJSON].
func (f *File) ReadJSON(text []byte) error {
	j := newJSONReader(text, maxJSONFileDepth)
	top := new(Value)
	if err := j.start(top); err != nil {
		return err
	}
	f.Root = top
	return j.entries(top, func(m Member) error {
		if !f.Wrapped && len(top.Members) == 0 && (m.Key == "etag" || m.Key == "body") {
			f.Wrapped, f.Root = true, nil
		}
		switch {
		case !f.Wrapped:
			return f.readJSONKey(j, m)
		case m.Key == "etag":
			return j.dec.SkipValue()
		case m.Key != "body" || f.Root != nil:
			return &Error{At: m.At, Field: Join("", m.Key), Text: "is not expected here; the output of rules get has one etag and one body"}
		}
		f.Root = new(Value)
		if err := j.start(f.Root); err != nil {
			return err
		}
		return j.entries(f.Root, func(m Member) error { return f.readJSONKey(j, m) })
	})
}

// readJSONKey reads the value of a top-level key.
func (f *File) readJSONKey(j *jsonReader, top Member) error {
	top.Value = new(Value)
	if err := j.start(top.Value); err != nil {
		return err
	}
	if err := f.addKey(top); err != nil {
		return err
	}
	return j.entries(top.Value, func(entry Member) (err error) {
		if top.Value.Kind == List {
			entry.At = j.position(len(j.text) - len(j.rest()))
		}
		values := countValues(&f.counter, j.rest(), max(f.Sections[top.Key].MaxValues, MaxEntityValues))
		if err := f.count(top, entry, values); err != nil {
			return err
		}
		entry.Value, err = j.value()
		if err != nil {
			return err
		}
		return f.add(top, entry)
	})
}
