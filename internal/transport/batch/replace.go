package batch

// Reconnect is like GoAway, but the calls that were not sent wait for the next stream, and so do new calls. It is
// for an address that may lead to another process next time.
func (b *Batcher) Reconnect() {
	b.mu.Lock()
	defer b.unlock()
	if !b.retired {
		b.leaveStream(Connecting)
	}
}

// leaveStream stops sending on the stream, which unlock closes after its last answer. b.mu is held.
func (b *Batcher) leaveStream(next State) {
	b.state.Store(int32(next))
	if b.stream != nil {
		b.stream, b.ending = nil, b.stream
	}
}

// Ping makes the other side answer if it is alive. It sends empty frames until MaxUnread frames are unread, which
// the other side has to acknowledge.
func (b *Batcher) Ping() {
	b.sending.Lock()
	defer b.sending.Unlock()
	for range MaxUnread {
		id, s := b.takeEmpty()
		if s == nil {
			return
		}
		_ = s.Send(&Frame{ID: id}) // the stream's reader learns of an error
	}
}

// takeEmpty returns the id for an empty frame, and its stream. The stream is nil if no frame may leave.
func (b *Batcher) takeEmpty() (id uint64, s Stream) {
	now := b.cfg.Now()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.stream == nil || b.leading || b.sent-b.read >= MaxUnread {
		return 0, nil
	}
	b.pings++
	b.sent++
	b.sizes[b.sent%MaxUnread] = 0
	b.sentAt[b.sent%MaxUnread] = now
	return b.sent, b.stream
}
