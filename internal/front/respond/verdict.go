package respond

import (
	"strconv"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/internal/front/limitheaders"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
)

// AppendVerdict appends the verdict to b as a JSON object. The field reset_at is computed from now,
// the time of the verdict, to the nearest millisecond. If the request lacks a value that the rule
// counts by, the figures are omitted. If there are several limits or a shadow limit, the field limits
// lists each of them. The fields held and in_use are omitted if they are 0.
func AppendVerdict(b []byte, v *limit.Verdict, now time.Time) []byte {
	// json.Marshal would take 0.75 µs instead of 0.1, which adds 6% to the servers' CPU time for a check in a batch of 32.
	b = append(b, `{"allowed":`...)
	b = strconv.AppendBool(b, v.Allowed)
	if v.Rule != nil && v.Reason != limit.MissingDimension {
		b = appendFigures(b, v, now)
	}
	b = appendDecision(b, v)
	b = appendLimits(b, v.Limits(), now)
	return append(b, '}')
}

func appendLimits(b []byte, limits []limit.Verdict, now time.Time) []byte {
	if limits == nil {
		return b
	}
	b = append(b, `,"limits":[`...)
	for i := range limits {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendLimit(b, &limits[i], now)
	}
	return append(b, ']')
}

func appendLimit(b []byte, v *limit.Verdict, now time.Time) []byte {
	b = appendText(b, `{"rule":`, v.Rule.Name)
	b = append(b, `,"allowed":`...)
	b = strconv.AppendBool(b, v.Allowed)
	if v.Reason != limit.MissingDimension {
		b = appendFigures(b, v, now)
	}
	b = appendText(b, `,"reason":`, v.Reason.String())
	if v.Rule.Shadow {
		b = append(b, `,"shadow":true`...)
	}
	return append(b, '}')
}

func appendFigures(b []byte, v *limit.Verdict, now time.Time) []byte {
	b = appendInt(b, `,"limit":`, v.Limit)
	b = appendInt(b, `,"remaining":`, v.Remaining)
	if v.Held > 0 {
		b = appendInt(b, `,"held":`, v.Held)
	}
	if v.InUse > 0 {
		b = appendInt(b, `,"in_use":`, v.InUse)
	}
	if wait, ok := retryAfterMillis(v); ok {
		b = appendInt(b, `,"retry_after_ms":`, wait)
	}
	b = append(b, `,"reset_at":"`...)
	b = appendTime(b, limitheaders.ResetAt(v, now))
	return append(b, '"')
}

// appendTime appends t in UTC, with milliseconds. Package time formats RFC 3339 several times as fast as other layouts.
func appendTime(b []byte, t time.Time) []byte {
	b = t.UTC().AppendFormat(b, time.RFC3339)
	ms := t.Nanosecond() / int(time.Millisecond)
	return append(b[:len(b)-len("Z")], '.', byte('0'+ms/100), byte('0'+ms/10%10), byte('0'+ms%10), 'Z')
}

func appendDecision(b []byte, v *limit.Verdict) []byte {
	if v.Rule != nil {
		b = appendText(b, `,"rule":`, v.Rule.Name)
		b = appendText(b, `,"source":`, verdicts.Decider(v.Source))
	}
	b = appendText(b, `,"reason":`, v.Reason.String())
	if v.Delay > 0 {
		b = appendInt(b, `,"delay_ms":`, limitheaders.WholeMillis(v.Delay))
	}
	return b
}

// retryAfterMillis returns the exact wait, rounded up: 0 if the request is allowed, false if
// waiting does not help.
func retryAfterMillis(v *limit.Verdict) (int64, bool) {
	if v.Allowed {
		return 0, true
	}
	wait, helps := limitheaders.WaitOf(v)
	return limitheaders.WholeMillis(wait), helps
}

func appendInt(b []byte, name string, n int64) []byte {
	return strconv.AppendInt(append(b, name...), n, 10)
}

// appendText appends a member unless text is empty. Invalid UTF-8 is replaced.
func appendText(b []byte, name, text string) []byte {
	if text == "" {
		return b
	}
	b, _ = jsontext.AppendQuote(append(b, name...), text)
	return b
}
