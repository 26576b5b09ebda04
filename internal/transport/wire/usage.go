package wire

import (
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	ringlimitv1 "github.com/ringlimit/ringlimit/api/ringlimit/v1"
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
	f := reader{rest: s, name: "request"}
	for f.next() {
		if f.tag == n15|kindVarint {
			c.Literal = f.number != 0
		}
	}
	return f.err
}

// AppendUsage appends the fields of a UsageResponse.
func AppendUsage(b []byte, usage *limit.Usage) []byte {
	return appendMessage(b, &ringlimitv1.UsageResponse{
		Key: strings.ToValidUTF8(usage.Key, "\ufffd"), Limits: usageMessages(usage.Limits), OtherTiers: usageMessages(usage.OtherTiers),
		Exempt: usage.Exempt, Blocked: usage.Blocked, BlockedUntil: timestampOf(usage.BlockedUntil),
		Incomplete: usage.Incomplete, PlanUnknown: usage.PlanUnknown,
	})
}

func usageMessages(limits []limit.LimitUsage) (messages []*ringlimitv1.LimitUsage) {
	for _, l := range limits {
		m := &ringlimitv1.LimitUsage{
			Rule: l.Rule, Tier: l.Tier, Limit: l.Limit, Used: l.Used, Remaining: l.Remaining, InUse: l.InUse, Over: l.Over,
			ResetAt: timestampOf(l.ResetAt), BlockedUntil: timestampOf(l.BlockedUntil), Shared: l.Shared,
		}
		if l.Regional {
			m.RegionShare = new(l.RegionShare)
		}
		messages = append(messages, m)
	}
	return messages
}

// ReadUsage reads a UsageResponse.
func ReadUsage(s string) (limit.Usage, error) {
	var m ringlimitv1.UsageResponse
	err := readResponse(s, &m)
	return limit.Usage{
		Key: m.Key, Limits: limitUsages(m.Limits), OtherTiers: limitUsages(m.OtherTiers),
		Exempt: m.Exempt, Blocked: m.Blocked, BlockedUntil: timeOf(m.BlockedUntil),
		Incomplete: m.Incomplete, PlanUnknown: m.PlanUnknown,
	}, err
}

func limitUsages(messages []*ringlimitv1.LimitUsage) (limits []limit.LimitUsage) {
	for _, m := range messages {
		limits = append(limits, limit.LimitUsage{
			Rule: m.Rule, Tier: m.Tier, Limit: m.Limit, Used: m.Used, Remaining: m.Remaining, InUse: m.InUse, Over: m.Over,
			ResetAt: timeOf(m.ResetAt), BlockedUntil: timeOf(m.BlockedUntil), Shared: m.Shared,
			Regional: m.RegionShare != nil, RegionShare: m.GetRegionShare(),
		})
	}
	return limits
}

func timestampOf(t time.Time) *timestamppb.Timestamp {
	if t.IsZero() {
		return nil
	}
	return timestamppb.New(t)
}

func timeOf(t *timestamppb.Timestamp) time.Time {
	if t == nil {
		return time.Time{}
	}
	return t.AsTime()
}
