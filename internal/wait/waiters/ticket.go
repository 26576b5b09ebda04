package waiters

import (
	"encoding/base64"
	"encoding/binary"

	"github.com/ringlimit/ringlimit/limit"
)

// A ticket is all that a waiter keeps between its requests, so any node can serve the next one. It needs no signature:
// with a forged ticket, a client gains no more than with a priority. Its times are in Unix nanoseconds.
type ticket struct {
	id        uint64
	since     int64 // the time of the first request
	notBefore int64 // the latest time that a counter of the group has named, or 0
}

const (
	ticketVersion = 1
	ticketBytes   = 1 + 3*8
	// latestTicketTime is in the year 2200. It leaves room to add a window or a head start.
	latestTicketTime = 7_258_118_400e9
)

func (t ticket) String() string {
	data := append(make([]byte, 0, ticketBytes), ticketVersion)
	data = binary.BigEndian.AppendUint64(data, t.id)
	data = binary.BigEndian.AppendUint64(data, uint64(t.since))
	data = binary.BigEndian.AppendUint64(data, uint64(t.notBefore))
	return base64.RawURLEncoding.EncodeToString(data)
}

// parseTicket accepts only what [ticket.String] returns.
func parseTicket(text string) (ticket, error) {
	invalid := &limit.InputError{Field: "ticket", Problem: "is not valid; send the ticket of the previous answer, or none"}
	if len(text) != base64.RawURLEncoding.EncodedLen(ticketBytes) {
		return ticket{}, invalid
	}
	data, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(data) != ticketBytes || data[0] != ticketVersion {
		return ticket{}, invalid
	}
	id := binary.BigEndian.Uint64(data[1:])
	since := binary.BigEndian.Uint64(data[9:])
	notBefore := binary.BigEndian.Uint64(data[17:])
	if id == 0 || since > latestTicketTime || notBefore > latestTicketTime {
		return ticket{}, invalid
	}
	return ticket{id: id, since: int64(since), notBefore: int64(notBefore)}, nil
}
