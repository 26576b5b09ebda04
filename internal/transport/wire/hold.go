package wire

import (
	"fmt"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringlimitv1 "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
)

// MaxRenewed bounds the holds of a RenewRequest.
const MaxRenewed = 1000

// readTTL returns the ttl of a hold, or the default if the message is absent.
func readTTL(m *durationpb.Duration) (time.Duration, error) {
	ttl := m.AsDuration()
	switch {
	case m == nil:
		return requests.DefaultHoldTTL, nil
	case ttl <= 0 || ttl > requests.MaxHoldTTL:
		return 0, &limit.InputError{Field: "ttl", Problem: fmt.Sprintf("is %v; it must be more than 0, and at most %v", ttl, requests.MaxHoldTTL)}
	}
	return ttl, nil
}

// ReadReserve reads a ReserveRequest. Its error is a *limit.InputError.
func ReadReserve(s string, c *Check) (time.Duration, error) {
	var ttl *durationpb.Duration
	*c = Check{}
	f := reader{rest: s, name: "request"}
	for f.next() {
		switch f.tag {
		case n12 | kindVarint:
			c.Estimate, f.err = amount("estimate", int64(f.number), 1)
		case n13 | kindBytes:
			ttl, f.err = mergeTTL(ttl, f.bytes)
		default:
			f.err = c.field(&f)
		}
	}
	if err := c.finish(&f); err != nil {
		return 0, err
	}
	return readTTL(ttl)
}

// mergeTTL adds a part to a ttl, which is nil before the first part.
func mergeTTL(ttl *durationpb.Duration, part string) (*durationpb.Duration, error) {
	if ttl == nil {
		ttl = new(durationpb.Duration)
	}
	if err := readRequest(part, ttl, nil); err != nil {
		return nil, Malformed("ttl")
	}
	return ttl, nil
}

// AppendHold appends the id of its hold to a Verdict.
func AppendHold(b []byte, id string) []byte { return appendString(b, vHold, id) }

// AppendSettle appends the fields of a SettleRequest with a cost.
func AppendSettle(b []byte, id string, cost int64) []byte {
	return appendMessage(b, &ringlimitv1.SettleRequest{Hold: id, Cost: &cost})
}

// ReadSettle reads a SettleRequest. An absent cost is limit.AsHeld. Its error is a
// *limit.InputError.
func ReadSettle(s string) (id string, cost int64, err error) {
	var m ringlimitv1.SettleRequest
	err = readRequest(s, &m, nil)
	cost = limit.AsHeld
	if err == nil && m.Cost != nil {
		cost, err = amount("cost", *m.Cost, 0)
	}
	if err == nil && m.Hold == "" {
		err = &limit.InputError{Field: "hold", Problem: "is missing or empty; it must be the hold that Reserve returned"}
	}
	return m.Hold, cost, err
}

// ReadRenew reads a RenewRequest. Its error is a *limit.InputError.
func ReadRenew(s string) (ids []string, ttl time.Duration, err error) {
	var m ringlimitv1.RenewRequest
	err = readRequest(s, &m, func(body string) error {
		if len(ids) == MaxRenewed {
			return &limit.InputError{Field: "holds", Problem: fmt.Sprintf("has more than %d entries; split the batch", MaxRenewed)}
		}
		id, err := text("holds", body)
		ids = append(ids, id)
		return err
	})
	if err == nil && len(ids) == 0 {
		err = &limit.InputError{Field: "holds", Problem: "is empty; it must list holds that Reserve returned"}
	}
	if err != nil {
		return nil, 0, err
	}
	ttl, err = readTTL(m.Ttl)
	return ids, ttl, err
}

// AppendUnknown appends the fields of a RenewResponse.
func AppendUnknown(b []byte, ids []string) []byte {
	return appendMessage(b, &ringlimitv1.RenewResponse{Unknown: ids})
}
