package wire

import (
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// AppendUsageRequest appends the fields of the CheckRequest of GetUsage.
func AppendUsageRequest(b []byte, req *limit.Request) []byte {
	return appendBool(AppendCheck(b, req), n15, req.Literal)
}

// ReadUsageRequest reads the CheckRequest of GetUsage. Its error is a *limit.InputError.
func ReadUsageRequest(s string, c *Check) error {
	if err := ReadCheck(s, c); err != nil {
		return err
	}
	// Usage covers all limits of a client.
	c.Preflight = false
	c.UnverifiedIP = false
	return eachField(s, "request", func(f field) error {
		if f.tag == n15|kindVarint {
			c.Literal = f.number != 0
		}
		return nil
	})
}

// AppendUsage appends the fields of a UsageResponse.
func AppendUsage(b []byte, usage *limit.Usage) []byte {
	b = appendLimitUsages(b, one, usage.Limits)
	b = appendBool(b, two, usage.Exempt)
	b = appendBool(b, three, usage.Blocked)
	b = appendOptionalTime(b, four, usage.BlockedUntil)
	b = appendString(b, five, usage.Key)
	b = appendLimitUsages(b, six, usage.OtherTiers)
	b = appendBool(b, seven, usage.Incomplete)
	return appendBool(b, eight, usage.PlanUnknown)
}

func appendLimitUsages(b []byte, tag uint64, limits []limit.LimitUsage) []byte {
	for i := range limits {
		var at int
		b, at = begin(b, tag)
		b = end(appendLimitUsage(b, &limits[i]), at)
	}
	return b
}

func appendLimitUsage(b []byte, l *limit.LimitUsage) []byte {
	b = appendString(b, one, l.Rule)
	b = appendNumber(b, two, uint64(l.Limit))
	b = appendNumber(b, three, uint64(l.Used))
	b = appendNumber(b, four, uint64(l.Remaining))
	b = appendOptionalTime(b, five, l.ResetAt)
	b = appendNumber(b, six, uint64(l.InUse))
	b = appendOptionalTime(b, seven, l.BlockedUntil)
	b = appendBool(b, eight, l.Shared)
	if l.Regional {
		b = appendPresent(b, nine, uint64(l.RegionShare))
	}
	b = appendString(b, ten, l.Tier)
	return appendNumber(b, n11, uint64(l.Over))
}

func appendOptionalTime(b []byte, tag uint64, t time.Time) []byte {
	if t.IsZero() {
		return b
	}
	return appendTime(b, tag, t)
}

// ReadUsage reads a UsageResponse.
func ReadUsage(s string) (limit.Usage, error) {
	var usage limit.Usage
	err := eachField(s, "response", func(f field) (err error) {
		switch f.tag {
		case one | kindBytes:
			var l limit.LimitUsage
			err = readLimitUsage(f.bytes, &l)
			usage.Limits = append(usage.Limits, l)
		case two | kindVarint:
			usage.Exempt = f.number != 0
		case three | kindVarint:
			usage.Blocked = f.number != 0
		case four | kindBytes:
			usage.BlockedUntil, err = readTimestamp(f.bytes)
		case five | kindBytes:
			usage.Key = f.bytes
		case six | kindBytes:
			var l limit.LimitUsage
			err = readLimitUsage(f.bytes, &l)
			usage.OtherTiers = append(usage.OtherTiers, l)
		case seven | kindVarint:
			usage.Incomplete = f.number != 0
		case eight | kindVarint:
			usage.PlanUnknown = f.number != 0
		}
		return err
	})
	return usage, err
}

func readLimitUsage(s string, l *limit.LimitUsage) error {
	return eachField(s, "limits", func(f field) (err error) {
		switch f.tag {
		case one | kindBytes:
			l.Rule = f.bytes
		case two | kindVarint:
			l.Limit = int64(f.number)
		case three | kindVarint:
			l.Used = int64(f.number)
		case four | kindVarint:
			l.Remaining = int64(f.number)
		case five | kindBytes:
			l.ResetAt, err = readTimestamp(f.bytes)
		case six | kindVarint:
			l.InUse = int64(f.number)
		case seven | kindBytes:
			l.BlockedUntil, err = readTimestamp(f.bytes)
		case eight | kindVarint:
			l.Shared = f.number != 0
		case nine | kindVarint:
			l.Regional = true
			l.RegionShare = int64(f.number)
		case ten | kindBytes:
			l.Tier = f.bytes
		case n11 | kindVarint:
			l.Over = int64(f.number)
		}
		return err
	})
}

func readTimestamp(s string) (time.Time, error) {
	var seconds, nanos int64
	err := eachField(s, "timestamp", func(f field) error {
		switch f.tag {
		case one | kindVarint:
			seconds = int64(f.number)
		case two | kindVarint:
			nanos = int64(int32(f.number))
		}
		return nil
	})
	return time.Unix(seconds, nanos).UTC(), err
}
