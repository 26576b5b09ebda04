package httpapi

import (
	"net/http"
	"time"

	"github.com/go-json-experiment/json"

	"github.com/ringlimit/ringlimit/limit"
)

const usageFields = plainCheckFields&^(fieldPreflight|fieldUnverifiedIP) | fieldLiteral

// usageResponse is the body of the response to POST /v1/usage.
type usageResponse struct {
	Limits       []limitUsage `json:"limits"`
	Exempt       bool         `json:"exempt,omitzero"`
	Blocked      bool         `json:"blocked,omitzero"`
	BlockedUntil string       `json:"blocked_until,omitzero"`
	Key          string       `json:"key,omitzero"`
	OtherTiers   []limitUsage `json:"other_tiers,omitzero"`
	Incomplete   bool         `json:"incomplete,omitzero"`
	PlanUnknown  bool         `json:"plan_unknown,omitzero"`
}

type limitUsage struct {
	Rule         string `json:"rule"`
	Limit        int64  `json:"limit"`
	Used         int64  `json:"used"`
	Remaining    int64  `json:"remaining"`
	ResetAt      string `json:"reset_at"`
	InUse        int64  `json:"in_use,omitzero"`
	BlockedUntil string `json:"blocked_until,omitzero"`
	Shared       bool   `json:"shared,omitzero"`
	RegionShare  *int64 `json:"region_share,omitzero"`
	Tier         string `json:"tier,omitzero"`
	Over         int64  `json:"over,omitzero"`
	By           string `json:"by,omitzero"`
}

func (s *server) usage(buf *buffers, w http.ResponseWriter, r *http.Request) error {
	req, err := s.readCheck(buf, w, r, usageFields)
	if err != nil {
		return err
	}
	usage, err := s.readUsage(r, req.Request)
	if err != nil {
		return err
	}
	response := usageResponse{
		Exempt: usage.Exempt, Blocked: usage.Blocked, BlockedUntil: timeText(usage.BlockedUntil),
		Key: usage.Key, Incomplete: usage.Incomplete, PlanUnknown: usage.PlanUnknown,
	}
	for _, l := range usage.Limits {
		response.Limits = append(response.Limits, limitUsageOf(l))
	}
	for _, l := range usage.OtherTiers {
		response.OtherTiers = append(response.OtherTiers, limitUsageOf(l))
	}
	buf.response, err = json.Marshal(response)
	return err
}

func (s *server) readUsage(r *http.Request, req limit.Request) (limit.Usage, error) {
	if r.URL.RawQuery != "" && r.URL.Query().Has("previous") { // the present usage must not be taken for a bill
		return limit.Usage{}, &limit.InputError{Field: "previous", Problem: "does not work here; use /v1/usage/all?previous=true on the admin port"}
	}
	if asksForSearch(r) {
		return s.Checker.SearchUsage(r.Context(), req)
	}
	return s.Checker.Usage(r.Context(), req)
}

// asksForSearch reports whether a report or a reset is to search all counters.
func asksForSearch(r *http.Request) bool {
	return r.URL.RawQuery != "" && r.URL.Query().Get("search") == "true"
}

func limitUsageOf(l limit.LimitUsage) limitUsage {
	shown := limitUsage{
		Rule: l.Rule, Limit: l.Limit, Used: l.Used, Remaining: l.Remaining, ResetAt: timeText(l.ResetAt),
		InUse: l.InUse, BlockedUntil: timeText(l.BlockedUntil), Shared: l.Shared, Tier: l.Tier, Over: l.Over, By: l.By,
	}
	if l.Regional {
		shown.RegionShare = &l.RegionShare
	}
	return shown
}

// timeText formats a time as verdicts do. It returns "" for the zero Time.
func timeText(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02T15:04:05.000Z07:00")
}
