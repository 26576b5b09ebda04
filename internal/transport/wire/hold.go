package wire

import (
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/requests"
	"github.com/ringlimit/ringlimit/limit"
)

// MaxRenewed bounds the holds of a RenewRequest.
const MaxRenewed = 1000

// eachField calls visit for the fields of a message until it returns an error. name is what
// the error calls a message that is malformed. The paths of plain checks do without it, and
// save a call for each field.
func eachField(s, name string, visit func(f field) error) (err error) {
	for len(s) > 0 && err == nil {
		var f field
		if s, err = f.cut(s); err != nil {
			return Malformed(name)
		}
		err = visit(f)
	}
	return err
}

// ttlField gathers a ttl, whose parts may come one by one.
type ttlField struct {
	body  merged
	given bool
}

func (t *ttlField) add(body string) {
	t.body.add(body)
	t.given = true
}

func (t *ttlField) read() (time.Duration, error) {
	ttl, err := readDuration(t.body.String())
	switch {
	case err != nil:
		return 0, Malformed("ttl")
	case !t.given:
		return requests.DefaultHoldTTL, nil
	case ttl <= 0 || ttl > requests.MaxHoldTTL:
		return 0, &limit.InputError{Field: "ttl", Problem: fmt.Sprintf("is %v; it must be more than 0, and at most %v", ttl, requests.MaxHoldTTL)}
	}
	return ttl, nil
}

// ReadReserve reads a ReserveRequest. Its error is a *limit.InputError.
func ReadReserve(s string, c *Check) (time.Duration, error) {
	var ttl ttlField
	*c = Check{}
	err := eachField(s, "request", func(f field) (err error) {
		switch f.tag {
		case n12 | kindVarint:
			c.Estimate, err = amount("estimate", int64(f.number), 1)
		case n13 | kindBytes:
			ttl.add(f.bytes)
		default:
			err = c.field(&f)
		}
		return err
	})
	if err != nil {
		return 0, err
	}
	if err := c.finishLimit(); err != nil {
		return 0, err
	}
	return ttl.read()
}

// AppendHold appends the id of its hold to a Verdict.
func AppendHold(b []byte, id string) []byte { return appendString(b, vHold, id) }

// ReadSettle reads a SettleRequest. An absent cost is limit.AsHeld. Its error is a
// *limit.InputError.
func ReadSettle(s string) (id string, cost int64, err error) {
	cost = limit.AsHeld
	err = eachField(s, "request", func(f field) (err error) {
		switch f.tag {
		case one | kindBytes:
			id, err = text("hold", f.bytes)
		case two | kindVarint:
			cost, err = amount("cost", int64(f.number), 0)
		}
		return err
	})
	if err == nil && id == "" {
		err = &limit.InputError{Field: "hold", Problem: "is missing or empty; it must be the hold that Reserve returned"}
	}
	return id, cost, err
}

// ReadRenew reads a RenewRequest. Its error is a *limit.InputError.
func ReadRenew(s string) (ids []string, _ time.Duration, err error) {
	var ttl ttlField
	err = eachField(s, "request", func(f field) error {
		switch f.tag {
		case one | kindBytes:
			if len(ids) == MaxRenewed {
				return &limit.InputError{Field: "holds", Problem: fmt.Sprintf("has more than %d entries; split the batch", MaxRenewed)}
			}
			id, err := text("holds", f.bytes)
			ids = append(ids, id)
			return err
		case two | kindBytes:
			ttl.add(f.bytes)
		}
		return nil
	})
	if err == nil && len(ids) == 0 {
		err = &limit.InputError{Field: "holds", Problem: "is empty; it must list holds that Reserve returned"}
	}
	if err != nil {
		return nil, 0, err
	}
	d, err := ttl.read()
	return ids, d, err
}

// AppendUnknown appends the fields of a RenewResponse.
func AppendUnknown(b []byte, ids []string) []byte {
	for _, id := range ids {
		var at int
		b, at = begin(b, one) // an empty one is an entry, too
		b = end(append(b, id...), at)
	}
	return b
}
