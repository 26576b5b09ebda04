package usage_test

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// plans is the part of the rules that a test changes. There is one key, k, which may be in the account acme.
type plans struct {
	algorithm     string // of the key's limit
	counter       bool   // the tiers share their counters
	key, customer string // the fields of the entries of k and acme
	ban           string
}

func (p *plans) file() string {
	var b strings.Builder
	b.WriteString("tiers:\n")
	for i, tier := range []string{"default", "free", "pro"} {
		n := 3 * (i + 1)
		own, team := "", ""
		if p.counter {
			own, team = ", counter: own", ", counter: team"
		}
		fmt.Fprintf(&b, "  %s:\n", tier)
		fmt.Fprintf(&b, "    - {name: own, limit: %d, %s%s}\n", n, p.algorithm, own)
		fmt.Fprintf(&b, "    - {name: team, by: [account], algorithm: fixed_window, limit: %d, window: month%s}\n", n+2, team)
		fmt.Fprintf(&b, "    - {name: model, by: [account, attribute model], algorithm: fixed_window, limit: %d, window: month}\n", n-1)
	}
	for _, entry := range [][2]string{{"clients: {k: {%s}}\n", p.key}, {"accounts: {acme: {%s}}\n", p.customer}, {"blocked: [{%s}]\n", p.ban}} {
		if entry[1] != "" {
			fmt.Fprintf(&b, entry[0], entry[1])
		}
	}
	return b.String()
}

// drawEntry returns the fields of an entry whose override changes the given rule.
func drawEntry(t *rapid.T, now time.Time, rule string, more ...string) string {
	tomorrow := now.Add(24 * time.Hour).Format(time.RFC3339)
	fields := append([]string{
		oneOf(t, "", "tier: free", "tier: pro"),
		oneOf(t, "", "", "billing_day: 11", "billing_day: 31"),
		oneOf(t, "", "", "overrides: {"+rule+": {limit: 1}}", "overrides: {"+rule+": {limit: 20, until: "+tomorrow+"}}"),
	}, more...)
	return strings.Join(slices.DeleteFunc(fields, func(f string) bool { return f == "" }), ", ")
}

func oneOf[T any](t *rapid.T, values ...T) T { return rapid.SampledFrom(values).Draw(t, "choice") }

// After any sequence of requests and changes of plans, the usage report, the lookup, the export, a reset and the quota
// events agree with each other and with the next check. A twin that nobody reads decides every check in the same way.
func TestLawAllViewsAgreeWithTheNextCheck(t *testing.T) {
	longtest.Checks(t, 25)
	rapid.Check(t, func(t *rapid.T) {
		p := plans{counter: rapid.Bool().Draw(t, "counter"), algorithm: oneOf(t,
			"algorithm: fixed_window, window: month",
			"algorithm: fixed_window, window: day, block_for: 30h",
			"algorithm: sliding_window_log, window: 72h",
			"algorithm: token_bucket, window: 72h",
		)}
		names := oneOf(t, rules.PlainNames, rules.HashedNames, rules.BothNames)
		w, twin := newWorld(t, names, p.file()), newWorld(t, names, p.file())
		request := func() limit.Request {
			return limit.Request{Key: "k", Secret: true, Attributes: model(oneOf(t, "small", "large"))}
		}
		check := func(req limit.Request) limit.Verdict {
			v, unread := w.check(req), twin.check(req)
			if v.Allowed != unread.Allowed || v.Remaining != unread.Remaining || v.RetryAfter != unread.RetryAfter {
				t.Fatalf("reading has changed the verdict from %+v to %+v", unread, v)
			}
			return v
		}
		for range rapid.IntRange(1, 12).Draw(t, "steps") {
			switch oneOf(t, "request", "request", "request", "key", "account", "counter", "ban", "wait", "reset") {
			case "request":
				req := request()
				req.Cost = rapid.Int64Range(1, 4).Draw(t, "cost")
				req.Tier = oneOf(t, "", "", "pro")
				check(req)
			case "key":
				p.key = drawEntry(t, w.now, "own", oneOf(t, "account: acme", "account: acme", ""))
			case "account":
				p.customer = drawEntry(t, w.now, "team")
			case "counter":
				p.counter = !p.counter
			case "ban":
				p.ban = oneOf(t, "", "", "client: k", "account: acme")
			case "wait":
				w.now = w.now.Add(oneOf(t, 5*time.Hour, 25*time.Hour, 12*24*time.Hour))
				twin.now = w.now
			case "reset":
				expectReset(w, twin, request())
			}
			w.configure(p.file())
			twin.configure(p.file())
			w.events() // they belong to the earlier rules

			req := request()
			found := w.find(key("k"), limit.Request{Attributes: req.Attributes})
			expectReport(w, req, &found)
			if !strings.Contains(p.key, "tier") { // the lookup describes a request in the tier that the counters tell
				req.Tier = found.Tier
			}
			expectExport(w, &found)
			if events := w.events(); events != nil {
				t.Fatalf("reading has caused the events %+v", events)
			}
			req.Peek = rapid.Bool().Draw(t, "peek")
			expectVerdict(w, check(req), req.Peek, &found)
			expectEvents(w)
		}
	})
}

// expectReport compares the usage report with the limits that a lookup has for the same request.
func expectReport(w *world, req limit.Request, found *status.Lookup) {
	report, err := w.SearchUsage(w.t.Context(), req)
	w.must(err)
	const form = "%s in %q: %d+%d of %d, %d left, resets %v"
	var reported, shown []string
	for i := range report.Limits {
		report.Limits[i].Tier = "" // the lookup has it once, as the customer's tier
	}
	for _, l := range slices.Concat(report.Limits, report.OtherTiers) {
		reported = append(reported, fmt.Sprintf(form, l.Rule, l.Tier, l.Used, l.Over, l.Limit, l.Remaining, l.ResetAt))
	}
	for _, l := range found.Limits {
		shown = append(shown, fmt.Sprintf(form, l.Name, l.Tier, l.Used, l.Over, l.Limit, l.Remaining, l.ResetAt))
	}
	if !slices.Equal(reported, shown) || report.PlanUnknown != found.PlanUnknown {
		w.t.Fatalf("the report has\n%s\nbut the lookup has\n%s", strings.Join(reported, "\n"), strings.Join(shown, "\n"))
	}
}

// expectExport checks that the export has the used limits of the customer's plan, once each, and no other active row.
func expectExport(w *world, asked *status.Lookup) {
	const form = "%s %v: %d of %d, %d left, resets %v"
	limits := slices.DeleteFunc(w.find(key("k"), limit.Request{}).Limits, func(l status.ClientLimit) bool { return l.OfAccount })
	limits = append(limits, w.find(account("acme"), limit.Request{}).Limits...)
	describe := func(l status.ClientLimit) string {
		return fmt.Sprintf(form, l.Rule, *cmp.Or(l.By, new(map[string]string)), l.Used+l.Over, l.Limit, l.Remaining, l.ResetAt)
	}
	exported := map[string]bool{}  // by limit, and by description
	undecided := map[string]bool{} // by rule
	for _, c := range w.export(status.CounterFilter{}) {
		row := fmt.Sprintf(form, c.Tier+"/"+c.Rule, c.By, c.Used, c.Limit, c.Remaining, c.ResetAt)
		id := fmt.Sprint(c.Tier, c.Rule, c.By)
		if exported[id] {
			w.t.Fatalf("the export has the limit of %+v twice", c)
		}
		exported[id] = true
		exported[row] = true
		undecided[c.Rule] = undecided[c.Rule] || c.PlanUnknown
		i := slices.IndexFunc(limits, func(l status.ClientLimit) bool { return describe(l) == row })
		isRetired := c.State == status.LimitInactive || w.set.Lists().HasBans()
		isGuess := c.PlanUnknown // only a lookup knows under which limit a request was denied
		if i < 0 && !isRetired && !isGuess || i >= 0 && limits[i].State != c.State && !w.set.Lists().HasBans() {
			w.t.Fatalf("the export has %s (%s), but the lookups have %+v", row, c.State, limits)
		}
	}
	for _, l := range limits {
		if !exported[describe(l)] && l.Used > 0 && l.Tier == "" && !undecided[l.Name] {
			w.t.Fatalf("the export lacks %s; it has %+v", describe(l), exported)
		}
	}
	denied := w.export(status.CounterFilter{Blocked: true})
	ofKey := slices.ContainsFunc(denied, func(c status.Counter) bool { return c.Client != "" && !c.PlanUnknown })
	if asked.State == status.CustomerAllowed && ofKey {
		w.t.Fatalf("the key is allowed, but is exported as denied: %+v", denied)
	}
}

// expectVerdict compares a check of cost 1 with the lookup that came before it.
func expectVerdict(w *world, v limit.Verdict, peek bool, found *status.Lookup) {
	switch {
	case found.State == status.CustomerUnknown && found.PlanUnknown:
	case found.State == status.CustomerUnknown && v.Allowed && (!found.Known || found.Account == ""):
	case v.Allowed == (found.State == status.CustomerDenied), found.State == status.CustomerUnknown:
		w.t.Fatalf("the lookup says %s, but the verdict is %+v", found.State, v)
	}
	if !v.Allowed && len(found.Reasons) == 0 {
		w.t.Fatalf("the lookup has no reason for %+v", v)
	}
	if v.Reason == limit.Blocked {
		return
	}
	i := slices.IndexFunc(found.Limits, func(l status.ClientLimit) bool { return l.Rule == v.Rule.FullName() && l.Tier == "" })
	if i < 0 {
		w.t.Fatalf("the lookup lacks the limit of %+v", v)
	}
	l := found.Limits[i]
	if v.Allowed && !peek {
		l.Remaining--
	}
	if l.Remaining != v.Remaining || l.Limit != v.Limit || !v.Allowed && w.now.Add(v.RetryAfter).Sub(l.RetryAt).Abs() > time.Millisecond {
		w.t.Fatalf("the lookup has %+v, but the verdict is %+v", found.Limits[i], v)
	}
}

// expectEvents checks that each new quota event names a customer that has such a limit.
func expectEvents(w *world) {
	for _, e := range w.events() {
		subject := key("k")
		if cmp.Or(e.Rule, e.Counter) != "own" {
			subject = account(e.Account)
		}
		found := w.find(subject, limit.Request{})
		hasLimit := slices.ContainsFunc(found.Limits, func(l status.ClientLimit) bool {
			return l.Name == cmp.Or(e.Rule, e.Counter) && l.Limit == e.Limit && l.Used+l.Over >= e.Used
		})
		if !hasLimit || e.Account != found.Account {
			w.t.Fatalf("the event %+v does not fit the account %q and the limits %+v", e, found.Account, found.Limits)
		}
	}
}

// expectReset resets the key and the account. That must do what its preview says, and end every denial but a ban.
func expectReset(w, twin *world, req limit.Request) {
	for _, subject := range []status.Subject{key("k"), account("acme")} {
		preview := w.reset(status.ResetRequest{Subject: subject, DryRun: true})
		done := w.reset(status.ResetRequest{Subject: subject})
		twin.reset(status.ResetRequest{Subject: subject})
		if !reflect.DeepEqual(preview.Cleared, done.Cleared) {
			w.t.Fatalf("the preview has %+v, but the reset has %+v", preview.Cleared, done.Cleared)
		}
		for _, l := range w.find(subject, limit.Request{}).Limits {
			if l.Used > 0 && l.OfAccount == (subject.Kind == status.AccountSubject) {
				w.t.Fatalf("after the reset, %v still has %+v", subject, l)
			}
		}
	}
	req.Peek = true
	if v := w.check(req); !v.Allowed && !w.set.Lists().HasBans() {
		w.t.Fatalf("after the reset, the verdict is %+v", v)
	}
}
