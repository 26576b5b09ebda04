package respond

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/front/limitheaders"
	"github.com/ringlimit/ringlimit/limit"
)

func TestConcurrencyHasNoTimes(t *testing.T) {
	rule, err := algorithm.NewRule(limit.Spec{Algorithm: limit.Concurrency, Limit: 20})
	if err != nil {
		t.Fatal(err)
	}
	rule.Name, rule.Jitter = "parallel", true
	now, h := time.Unix(1e9, 0), http.Header{}
	v := limit.Verdict{Allowed: true, Rule: rule.Public(), Limit: 20, Remaining: 17, Held: 1, InUse: 3}
	limitheaders.Set(h, &v, now)
	if got, want := fmt.Sprint(h), `map[Ratelimit:["parallel";a=17;r=17] Ratelimit-Limit:[20] Ratelimit-Policy:["parallel";q=20;qu="concurrent-requests"] `+
		`Ratelimit-Remaining:[17] X-Ratelimit-Limit:[20] X-Ratelimit-Remaining:[17]]`; got != want {
		t.Errorf("admitted: %s\nwant %s", got, want)
	}
	if got := string(AppendVerdict(nil, &v, now)); !strings.Contains(got, `"remaining":17,"held":1,"in_use":3,`) {
		t.Error(got)
	}

	v, h = limit.Verdict{Reason: limit.InUse, Rule: rule.Public(), Limit: 20, InUse: 20}, http.Header{}
	p := Deny(h, &v, now, 0)
	if h.Get("Ratelimit") != `"parallel";a=0;r=0` || h.Get("Retry-After") != "1" || h["Ratelimit-Reset"] != nil || RetryAfter(&v, 0.99) != 2 {
		t.Errorf("refused: %v", h)
	}
	if got := string(p.JSON()); !strings.Contains(got, `"status":429,"violated-policies":["parallel"],"limit":20,"detail":"the limit is reserved by requests that are still running`) {
		t.Error(got)
	}
	if got := string(AppendVerdict(nil, &v, now)); !strings.Contains(got, `"reason":"in_use"`) || strings.Contains(got, "retry_after") || strings.Contains(got, "held") {
		t.Error(got)
	}
}
