package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringlimit/ringlimit/rules"
)

// pollInterval is how often the rule file is read.
const pollInterval = time.Second

// ruleFile is a rule file that may change while the node runs.
//
// It is polled, and compared by content. The kernel's notifications miss changes on network
// file systems, in bind mounts, and by the symlinks of a Kubernetes ConfigMap; and the time and
// size may not change (cp -p, rsync -t). Reading a file of a few KiB costs little; for a large
// one, see isWorthReading.
type ruleFile struct {
	ruleSource
	log       *slog.Logger
	applied   [sha256.Size]byte // hash of the content that was applied or refused last
	lastRead  [sha256.Size]byte // hash of the content that was read last
	readError string            // why the file could not be read last time, or ""
	lost      bool              // the node was told that the file cannot be read

	stamp   [sha256.Size]byte // of the latest listing
	skipped int64             // polls since the file was read

	// applyError is why valid content could not be applied. The file is tried again, but the same
	// error is not logged again.
	applyError string

	failures atomic.Int64 // logged errors; see metric
	loaded   func(error)  // hears of each change, and why it was not applied
}

// openRules reads a node's rule file for the first time.
func openRules(source ruleSource, log *slog.Logger) (f *ruleFile, set *rules.Set, err error) {
	text, err := source.read()
	if err != nil {
		return nil, nil, err
	}
	set, err = source.parse(text)
	sum := text.sum()
	return &ruleFile{ruleSource: source, loaded: func(error) {}, log: log, applied: sum, lastRead: sum}, set, err
}

// applier puts rules in force: what has changed in a file, or everything that it has. A nil set
// means that the file is broken.
type applier interface {
	Apply(set *rules.Set, by string, everything bool) error
}

// followFile applies the rule file when it changes, and at every SIGHUP, until ctx ends.
// Without a file, SIGHUP only logs a warning.
func (i *instance) followFile(ctx context.Context, to applier) {
	ticker := time.NewTicker(cmp.Or(i.pollRules, pollInterval))
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-i.sighup:
			i.onSIGHUP(to)
		case <-ticker.C:
			if i.file != nil {
				i.file.poll(to)
			}
		}
	}
}

func (i *instance) onSIGHUP(to applier) {
	if i.file == nil {
		i.log.Warn("SIGHUP applies the rule file, and this node has none (--rules)")
		return
	}
	i.file.reload(to)
}

// poll applies a changed file when it is the same for the second time. A file that is still
// being written may be valid, but lack half of its rules.
func (f *ruleFile) poll(to applier) {
	if !f.isWorthReading() {
		return
	}
	text, err := f.read()
	if err != nil {
		if f.readError == err.Error() && !f.lost { // for the second time: it is not just being replaced
			f.lost = true
			_ = to.Apply(nil, "", false) // cannot fail
		}
		f.logReadError(err)
		return
	}
	f.readError = ""
	sum := text.sum()
	settled := sum == f.lastRead
	f.lastRead = sum
	if settled && (sum != f.applied || f.lost) {
		f.applyContent(text, sum, "changed file", to, false)
	}
}

// A large file whose size and time are unchanged is read less often: one poll is skipped for
// each pollBytes of it, but no more than maxSkippedPolls in a row.
const (
	pollBytes       = 4 << 20
	maxSkippedPolls = 30
)

func (f *ruleFile) isWorthReading() bool {
	list, err := f.list()
	idle := err == nil && list.stamp == f.stamp && f.lastRead == f.applied && f.readError == ""
	if idle && f.skipped < min(list.bytes/pollBytes, maxSkippedPolls) {
		f.skipped++
		return false
	}
	f.stamp, f.skipped = list.stamp, 0
	return true
}

// reload applies the file at once, even if it has not changed: SIGHUP means that the file is
// complete, and overrides later changes by the API. It logs errors even if they were logged
// before.
func (f *ruleFile) reload(to applier) {
	f.readError, f.applyError = "", ""
	text, err := f.read()
	if err != nil {
		f.logReadError(err)
		return
	}
	f.applyContent(text, text.sum(), "SIGHUP", to, true)
}

// logReadError logs once that the file cannot be read.
func (f *ruleFile) logReadError(err error) {
	if f.readError != err.Error() {
		f.readError = err.Error()
		f.failures.Add(1)
		f.loaded(err)
		f.log.Error("the rule file cannot be read; the rules stay as they are", "error", err)
	}
}

func (f *ruleFile) applyContent(text *ruleText, sum [sha256.Size]byte, by string, to applier, everything bool) {
	f.lastRead, f.lost = sum, false
	set, err := f.parse(text)
	if err == nil {
		warnOf(set, f.log)
		err = to.Apply(set, by+" "+f.name, everything)
	} else {
		_ = to.Apply(nil, "", false) // cannot fail
	}
	if _, bad := errors.AsType[*rules.Error](err); err == nil || bad {
		f.applied, f.applyError = sum, ""
	} else {
		f.applied = [sha256.Size]byte{} // try again: there may be room later
		if f.applyError == err.Error() {
			return
		}
		f.applyError = err.Error()
	}
	f.loaded(err)
	if err != nil {
		f.failures.Add(1)
	}
	for _, problem := range problems(err) {
		f.log.Error("the rule file was not applied; the rules stay as they are", "by", by, "problem", problem)
	}
}

// problems returns the lines of an error; for a rule file, one for each problem.
func problems(err error) (all []string) {
	bad, ok := errors.AsType[*rules.Error](err)
	switch {
	case err == nil:
		return nil
	case !ok:
		return []string{err.Error()}
	}
	for _, p := range bad.Problems {
		p.Source = "" // one line each
		all = append(all, p.String())
	}
	if bad.More > 0 {
		all = append(all, plural(bad.More, "more problem"))
	}
	return all
}

func warnOf(set *rules.Set, log *slog.Logger) {
	for _, warning := range set.Warnings() {
		log.Warn("a rule is probably a mistake", "problem", warning)
	}
}

// receiveSIGHUP receives the SIGHUPs of this process until stop is called.
func receiveSIGHUP() (received chan os.Signal, stop func()) {
	received = make(chan os.Signal, 1)
	signal.Notify(received, syscall.SIGHUP)
	return received, func() { signal.Stop(received) }
}

// metric counts the errors about the file that were logged.
func (f *ruleFile) metric() prometheus.Collector {
	return prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "ringlimit_rule_file_errors_total",
		Help: "How often the rule file could not be read or was not applied. The rules stayed as they were.",
	}, func() float64 { return float64(f.failures.Load()) })
}
