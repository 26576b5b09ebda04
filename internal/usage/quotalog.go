package usage

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/countername"
	"github.com/ringlimit/ringlimit/internal/base/keyname"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/owner"
)

// maxQuotaLines is how many quota events a node logs at a time, which is once a second.
const maxQuotaLines = 1_000

// QuotaEvents is the table of the counters that a node owns.
type QuotaEvents interface {
	QuotaEvents(now int64) (events []owner.QuotaEvent, lost int64)
}

// LogQuotaEvents logs the table's quota events until ctx ends.
func (v *View) LogQuotaEvents(ctx context.Context, table QuotaEvents, logger *slog.Logger) {
	log := &quotaLog{view: v, table: table, logger: logger}
	ticks := time.NewTicker(time.Second)
	defer ticks.Stop()
	for {
		select {
		case <-ticks.C:
			log.write(v.cfg.Now())
		case <-ctx.Done():
			log.write(v.cfg.Now().Add(owner.QuotaEventDelay))
			return
		}
	}
}

type quotaLog struct {
	view   *View
	table  QuotaEvents
	logger *slog.Logger
	placer *placer // of the latest rules that there was an event under
}

// write logs the events that are due.
func (l *quotaLog) write(now time.Time) {
	events, lost := l.table.QuotaEvents(now.UnixNano())
	if set := l.view.cfg.Rules(); l.placer != nil && l.placer.set != set {
		l.placer = nil
	}
	logged := 0
	for _, e := range events {
		fields, ok := l.fields(&e)
		if !ok {
			continue
		}
		if logged == maxQuotaLines {
			lost++
			continue
		}
		logged++
		message := "a quota is nearly used up"
		if e.UsedUp {
			message = "a quota is used up"
		}
		l.logger.Info(message, append(fields, "used", e.Used, "limit", e.Rule.Capacity())...)
	}
	if lost > 0 {
		l.logger.Warn("there are too many quota events; some were not logged", "events", lost)
	}
}

// fields returns the log fields that say whose quota an event is about. It returns false for a counter that is not the
// quota of a rule, such as a block, a per-IP backstop or one of Envoy's.
func (l *quotaLog) fields(e *owner.QuotaEvent) (fields []any, ok bool) {
	mustHide := l.view.mayBeCredential(e.Counter)
	e.Counter, ok = l.view.listedName(e.Counter, e.Rule)
	if mustHide {
		e.Counter = countername.Spell(e.Counter, countername.Hidden)
	}
	name, err := rules.DescribeCounter(e.Counter)
	if !ok || err != nil || name.ByAddress {
		return nil, false
	}
	privacy := &l.view.cfg.Privacy
	key := valuesOf(e.Counter).key
	if privacy.Names == rules.BothNames && strings.HasPrefix(key, rules.HashedPrefix) && !keyname.IsHidden(key) {
		return nil, false // the counter under the plain key has the same events
	}
	at := l.place(e)
	fields = ruleFields(&name, &at)

	labels := rules.CounterLabels(e.Counter)
	if name.Of.Kind == rules.ClientEntity && !slices.Contains(labels, byClient) {
		labels = append(labels, byClient)
		name.Values = append(name.Values, name.Of.Name)
	}
	var hidden []string
	for i, label := range labels {
		field := strings.ReplaceAll(label, " ", "_")
		value, shown := privacy.logged(name.Values[i])
		switch {
		case label == byEveryone:
		case label == byAccount:
			fields = append(fields, field, name.Values[i])
		case shown:
			fields = append(fields, field, value)
		default:
			hidden = append(hidden, field)
		}
	}
	if at.account != "" && !slices.Contains(labels, byAccount) {
		fields = append(fields, byAccount, at.account)
	}
	if hidden != nil {
		fields = append(fields, "hidden", strings.Join(hidden, ","))
	}
	return fields, true
}

// place returns the zero placement if the event's rule has been deleted.
func (l *quotaLog) place(e *owner.QuotaEvent) placement {
	if l.placer == nil {
		l.placer = newPlacer(l.view.cfg.Rules())
	}
	c, ok := l.placer.reader.Read(e.Counter, e.Rule)
	if !ok {
		return placement{}
	}
	return l.placer.place(&c, e.Rule)
}

// ruleFields returns the log fields that name the rule of a counter.
func ruleFields(name *rules.CounterName, at *placement) []any {
	switch {
	case name.Shared && at.Tier != "" && !at.planUnknown:
		return []any{"counter", name.Rule, "tier", at.Tier, "rule", at.Name}
	case name.Shared:
		return []any{"counter", name.Rule}
	case name.Of.Kind == rules.TierEntity:
		return []any{"tier", name.Of.Name, "rule", name.Rule}
	}
	return []any{"rule", name.Rule}
}
