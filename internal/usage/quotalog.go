package usage

import (
	"context"
	"log/slog"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/owner"
)

const (
	// maxQuotaLines is how many quota events a node logs at a time, which is once a second.
	maxQuotaLines = 1_000
	// quotaAskTime is how long the events of one second may wait for what other nodes know about their counters.
	quotaAskTime = 2 * time.Second
)

// QuotaEvents is the table of the counters that a node owns.
type QuotaEvents interface {
	QuotaEvents(now int64) (events []owner.QuotaEvent, lost int64)
}

// LogQuotaEvents logs the table's quota events until ctx ends.
func (v *View) LogQuotaEvents(ctx context.Context, table QuotaEvents, logger *slog.Logger) {
	log := &quotaLog{view: v, table: table, logger: logger}
	timing.Every(ctx, time.Second, func() { log.write(ctx, v.cfg.Now()) })
	log.write(ctx, v.cfg.Now().Add(owner.QuotaEventDelay))
}

type quotaLog struct {
	view   *View
	table  QuotaEvents
	logger *slog.Logger
	placer *placer // of the latest rules that there was an event under
}

// write logs the events that are due, even if ctx has ended.
func (l *quotaLog) write(ctx context.Context, now time.Time) {
	events, lost := l.table.QuotaEvents(now.UnixNano())
	if l.placer != nil && l.placer.set != l.view.cfg.Rules() {
		l.placer = nil
	}
	var notices []quotaNotice
	for _, e := range events {
		notice, ok := l.noticeOf(e)
		switch {
		case !ok:
		case len(notices) == maxQuotaLines:
			lost++
		default:
			notices = append(notices, notice)
		}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), quotaAskTime)
	defer cancel()
	aliases := l.view.aliasesOf(ctx, notices)
	for i := range notices {
		notice := &notices[i]
		if l.view.isOutrun(ctx, notice) {
			continue
		}
		message := "a quota is nearly used up"
		if notice.UsedUp {
			message = "a quota is used up"
		}
		l.logger.Info(message, notice.fields(&l.view.cfg.Privacy, aliases)...)
	}
	if lost > 0 {
		l.logger.Warn("there are too many quota events; some were not logged", "events", lost)
	}
}
