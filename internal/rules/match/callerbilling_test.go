package match_test

import (
	"net/netip"
	"testing"

	"github.com/ringlimit/ringlimit/limit"
)

func TestWhoseBillingDayALimitInCodeFollows(t *testing.T) {
	set := parseRaised(t, `
tiers: {}
accounts: {acme: {billing_day: 20}}
clients: {ann: {billing_day: 17}, bob: {account: acme}}`)
	set = withRaise(t, set, "client=ann&rule=quota", `"limit":9`)
	acme := map[string]string{limit.AccountAttribute: "acme"}
	for name, c := range map[string]struct {
		req     limit.Request
		ownDay  int64
		wantDay uint8
	}{
		"a raised client's entry":        {req: limit.Request{Key: "ann"}, wantDay: 17},
		"the program's day":              {req: limit.Request{Key: "ann"}, ownDay: 5, wantDay: 5},
		"the program's calendar month":   {req: limit.Request{Key: "ann"}, ownDay: 1},
		"a key of an account":            {req: limit.Request{Key: "bob"}},
		"an account":                     {req: limit.Request{Key: "acme", Attributes: acme}, wantDay: 20},
		"a key with an account's name":   {req: limit.Request{Key: "acme"}},
		"a claimed key and its backstop": {req: limit.Request{Key: "cy", Claimed: true, IP: netip.MustParseAddr("192.0.2.1")}, ownDay: 5, wantDay: 5},
	} {
		c.req.Limit = &limit.CallerLimit{Name: "quota", Limit: 5, Calendar: limit.CalendarMonth, BillingDay: c.ownDay}
		winners := winnersOf(t, set, c.req)
		rule := winners[0].Rule
		if rule.BillingDay != c.wantDay || (rule.Limit == 9) != (c.req.Key == "ann") {
			t.Errorf("%s: the rule is %+v", name, rule.Spec)
		}
		if c.req.Claimed && winners[1].Rule.BillingDay != 0 {
			t.Errorf("%s: the backstop is %+v", name, winners[1].Rule.Spec)
		}
	}
}
