package limiter

import (
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/ringlimittest"
)

func dayInQuery(r *http.Request) int {
	day, _ := strconv.Atoi(r.URL.Query().Get("day"))
	return day
}

func TestQuotaReportsWhatTheHandlerHasCounted(t *testing.T) {
	set := mustParse(t, "tiers: {}\nclients: {ann: {billing_day: 17}, bob: {billing_day: 17}}")
	onEachChecker(t, set, func(t *testing.T, rl *Limiter, _ func(time.Duration)) {
		p := rl.Policy("api", 3, CalendarMonth, ByHeader("X-API-Key"), Number(numberInQuery), BillingDay(dayInQuery))
		for key, c := range map[string]struct{ day, wantDay int }{"ann": {0, 17}, "bob": {9, 9}, "ip:192.0.2.9": {0, 1}} {
			send(p.Handler(ok()), "/?n=7&day="+strconv.Itoa(c.day), "X-API-Key", key)
			got, err := p.WithBillingDay(c.day).WithLimit(7).Quota(t.Context(), key)
			if err != nil || got.Used != 1 || got.Limit != 7 || got.Remaining != 6 || got.ResetAt.UTC().Day() != c.wantDay {
				t.Errorf("the quota of %s is %+v, %v", key, got, err)
			}
		}
	})
}

func TestQuotaDoesNotGuessAClientsValues(t *testing.T) {
	p := New(ringlimittest.New(nil)).Policy("api", 3, CalendarMonth, Number(numberInQuery), BillingDay(dayInQuery))
	for missing, partial := range map[string]*Policy{"WithLimit": p.WithBillingDay(9), "WithBillingDay": p.WithLimit(7)} {
		_, err := partial.Quota(t.Context(), "ann")
		if err == nil || !strings.Contains(err.Error(), missing) {
			t.Errorf("without %s, the error is %v", missing, err)
		}
	}
}

func TestQuotaFailsWithoutServers(t *testing.T) {
	p := mustOpen(t, noServer(t), "RINGLIMIT_NAMESPACE=none").Policy("api", 3, CalendarMonth)
	v, err := p.WithBillingDay(9).Allow(t.Context(), "ann")
	if err != nil || !v.Allowed || v.Rule.BillingDay != 9 {
		t.Errorf("on_failure answers %+v, %v", v, err)
	}
	got, err := p.Quota(t.Context(), "ann")
	if err == nil {
		t.Errorf("the quota is %+v", got)
	}
}

func TestADefaultBillingDayLeavesOtherPeriodsAlone(t *testing.T) {
	p := New(ringlimittest.New(nil), BillingDay(dayInQuery)).Policy("api", 3, CalendarWeek)
	expect(t, "the requests that pass", passed(p.Handler(ok()), "/?day=9"), 3)
	_, err := p.Quota(t.Context(), "ann")
	expect(t, "the error", err, nil)
}
