package plan

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/apache/datasketches-go/hll"
	"github.com/zeebo/xxh3"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/duration"
	"github.com/ringlimit/ringlimit/internal/plan/accesslog"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	mostSteps = 240
	topLength = 10
	// mostClients is how many refused clients are counted one by one. Beyond that those with few refusals are forgotten.
	mostClients = 250_000
)

// tally counts verdicts into a Result.
type tally struct {
	Result
	clients, refused, refusedBefore *distinct

	named, refusedClients map[string]*Client
	indexes               map[*algorithm.Rule]int // in Rules
	byName                map[string]int
}

func newTally(log *accesslog.Summary, q *Question) *tally {
	t := &tally{
		Result:  Result{Log: log, Step: stepFor(log.To.Sub(log.From)), Rules: []*Rule{}, Named: []*Client{}},
		clients: newDistinct(), refused: newDistinct(), refusedBefore: newDistinct(),
		named: map[string]*Client{}, refusedClients: map[string]*Client{}, indexes: map[*algorithm.Rule]int{}, byName: map[string]int{},
	}
	t.Start = log.From.Truncate(t.Step)
	t.Traffic, t.Series = t.series(), t.series()
	for _, key := range q.Clients {
		if t.named[key] == nil {
			t.named[key] = &Client{Key: key, Traffic: t.series(), Series: t.series()}
			t.Named = append(t.Named, t.named[key])
		}
	}
	for rule := range q.Rules.Rules() {
		if _, ofTier := q.Rules.TierJSON(rule.Tier); ofTier { // so that one that nothing meets is shown
			t.indexOf(rule)
		}
	}
	if q.Against != nil {
		t.Against = &Comparison{Changes: []string{}, Refusals: Refusals{Series: t.series()}}
		t.Against.Diff = diff.Sets(q.Against.WithoutSecretClients(), q.Rules.WithoutSecretClients())
		for _, change := range t.Against.Diff {
			t.Against.Changes = append(t.Against.Changes, change.String())
		}
	}
	return t
}

// stepFor returns a round step of which the span has at most mostSteps.
func stepFor(span time.Duration) time.Duration {
	for _, seconds := range []time.Duration{1, 2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 3 * 3600, 6 * 3600} {
		if step := seconds * time.Second; span < step*(mostSteps-1) {
			return step
		}
	}
	return (span/(mostSteps-1)/(24*time.Hour) + 1) * 24 * time.Hour
}

func (r *Result) stepOf(at int64) int { return int((at - r.Start.UnixNano()) / int64(r.Step)) }

func (r *Result) series() []int64 { return make([]int64, r.stepOf(r.Log.To.UnixNano())+1) }

func (t *tally) indexOf(rule *algorithm.Rule) int {
	i, known := t.indexes[rule]
	if known {
		return i
	}
	name := rule.FullName()
	if lists.IsBlockedRule(rule) {
		name = rule.Name
	} else if rule.Tier == "" {
		name = "clients/" + rule.Name
	}
	if i, known = t.byName[name]; !known {
		i, t.byName[name] = len(t.Rules), len(t.Rules)
		t.Rules = append(t.Rules, &Rule{Name: name, Limit: describe(rule), Shadow: rule.Shadow, Refusals: Refusals{Series: t.series()}, rule: rule})
	} else if t.Rules[i].rule.ID() != rule.ID() {
		t.Rules[i].Limit = "set per client"
	}
	t.indexes[rule] = i
	return i
}

// describe says what a rule admits.
func describe(r *algorithm.Rule) string {
	if lists.IsBlockedRule(r) {
		return "always denied"
	}
	if r.Algorithm == limit.Concurrency {
		return fmt.Sprintf("%d at once", r.Limit)
	}
	text := fmt.Sprintf("%d per %s", r.Limit, cmp.Or(r.Calendar.String(), duration.Text(r.Window)))
	if r.Burst > 0 {
		text += fmt.Sprintf(", burst %d", r.Burst)
	}
	return text + ", " + r.Algorithm.String()
}

func (t *tally) count(r *request, is, was outcome) {
	step, client := t.stepOf(r.Time), xxh3.HashString(r.check.Key)
	t.Traffic[step]++
	t.clients.add(client)
	for i := range is.limits {
		t.Rules[t.indexOf(algorithm.RuleOf(is.limits[i].Rule))].count(&is.limits[i], step, client)
	}
	refused, before := is.refusedBy != nil, was.refusedBy != nil
	t.Undecided += oneIf(is.undecided)
	t.Logged += oneIf(r.Status == http.StatusTooManyRequests)
	if refused {
		t.Refusals.add(step, t.refused, client)
		t.Agreed += oneIf(r.Status == http.StatusTooManyRequests)
	}
	if a := t.Against; a != nil {
		if before {
			a.add(step, t.refusedBefore, client)
		}
		a.NewlyRefused += oneIf(refused && !before)
		a.NewlyAdmitted += oneIf(before && !refused)
	}
	if c := t.named[r.check.Key]; c != nil {
		c.Requests, c.Traffic[step], c.Series[step] = c.Requests+1, c.Traffic[step]+1, c.Series[step]+oneIf(refused)
		t.countClient(c, r, is, before)
	}
	if refused || before {
		t.countClient(t.refusedClient(r.check.Key), r, is, before)
	}
}

func oneIf(is bool) int64 {
	if is {
		return 1
	}
	return 0
}

func (f *Refusals) add(step int, clients *distinct, client uint64) {
	f.Refused++
	f.Series[step]++
	clients.add(client)
}

func (r *Rule) count(v *limit.Verdict, step int, client uint64) {
	r.Requests++
	if r.Delayed += oneIf(v.Delay > 0); v.Allowed {
		return
	}
	if r.refused == nil {
		r.refused = newDistinct()
	}
	r.add(step, r.refused, client)
}

func (t *tally) countClient(c *Client, r *request, is outcome, before bool) {
	if c.Before += oneIf(before && t.Against != nil); is.refusedBy == nil {
		return
	}
	c.Rule, c.Last = t.Rules[t.indexOf(is.refusedBy)].Name, time.Unix(0, r.Time).UTC()
	if c.Refused++; c.Refused == 1 {
		c.First = c.Last
	}
}

func (t *tally) refusedClient(key string) *Client {
	if c := t.refusedClients[key]; c != nil {
		return c
	}
	if len(t.refusedClients) >= mostClients {
		for few := int64(1); len(t.refusedClients) > mostClients/2; few *= 2 {
			maps.DeleteFunc(t.refusedClients, func(_ string, c *Client) bool { return max(c.Refused, c.Before) <= few })
		}
	}
	c := &Client{Key: strings.Clone(key)}
	t.refusedClients[c.Key] = c
	return c
}

func (t *tally) result() *Result {
	t.Clients, t.RefusedClients = t.clients.count(), t.refused.count()
	for _, r := range t.Rules {
		r.RefusedClients = r.refused.count()
	}
	t.Top = t.top(func(c *Client) int64 { return c.Refused })
	if a := t.Against; a != nil {
		a.RefusedClients = t.refusedBefore.count()
		a.Worse, a.Better = t.top(func(c *Client) int64 { return c.Refused - c.Before }), t.top(func(c *Client) int64 { return c.Before - c.Refused })
	}
	return &t.Result
}

// top returns the clients that have the most of something, if they have any.
func (t *tally) top(of func(*Client) int64) []*Client {
	all := []*Client{}
	for _, c := range t.refusedClients {
		if of(c) > 0 {
			all = append(all, c)
		}
	}
	slices.SortFunc(all, func(a, b *Client) int { return cmp.Or(cmp.Compare(of(b), of(a)), cmp.Compare(a.Key, b.Key)) })
	return slices.Clone(all[:min(len(all), topLength)])
}

// distinct counts clients in 64 kB.
type distinct struct{ sketch hll.HllSketch }

func newDistinct() *distinct {
	s, _ := hll.NewHllSketch(16, hll.TgtHllTypeHll8) // only wrong arguments fail
	return &distinct{s}
}

func (d *distinct) add(hash uint64) { _ = d.sketch.UpdateUInt64(hash) }

func (d *distinct) count() int64 {
	if d == nil {
		return 0
	}
	n, _ := d.sketch.GetEstimate()
	return int64(n + 0.5)
}
