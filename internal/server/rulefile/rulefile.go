// Package rulefile reads a rule file, or a folder with files of Envoy's rate limit service, and applies it again when
// it changes.
package rulefile

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"

	"github.com/dustin/go-humanize/english"

	"github.com/ringlimit/ringlimit/internal/customer/hiding"
	"github.com/ringlimit/ringlimit/internal/files/watch"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// File is a rule file that may change while the node runs. It is not safe for concurrent use.
type File struct {
	Source
	// OnLoad is called after each attempt to load a change, with nil or the reason why the change was not applied.
	OnLoad func(error)

	watcher  *watch.File[*content]
	log      *slog.Logger
	stamp    [sha256.Size]byte // from the latest listing
	skipped  int64             // polls since the file was read
	failures atomic.Int64      // logged errors; see Metric
}

// Open reads a rule file for the first time.
func Open(source Source, log *slog.Logger) (*File, *rules.Set, error) {
	watcher, text, err := watch.Open(func() (*content, watch.Sum, error) {
		text, err := source.read()
		if err != nil {
			return nil, watch.Sum{}, err
		}
		return text, text.sum(), nil
	})
	if err != nil {
		return nil, nil, err
	}
	set, err := source.parse(text)
	if err != nil {
		return nil, nil, err
	}
	return &File{Source: source, OnLoad: func(error) {}, watcher: watcher, log: log}, set, nil
}

// Applier applies the rules that have changed in a file. A nil set means that the file is broken.
type Applier interface {
	Apply(set *rules.Set, by string) error
}

// Poll applies the file if it has changed, as [watch.File.Poll] does.
func (f *File) Poll(to Applier) {
	if !f.isWorthReading() {
		return
	}
	const by = "changed file"
	applied, err := f.watcher.Poll(func(text *content) error { return f.apply(text, to, by) })
	if applied || err != nil {
		f.report(err, to, by)
	}
}

// Reload applies the changes in the file at once, without waiting for a second poll. It logs errors even if they were
// logged before.
func (f *File) Reload(to Applier) {
	const by = "SIGHUP"
	err := f.watcher.Reload(func(text *content) error { return f.apply(text, to, by) })
	f.report(err, to, by)
}

func (f *File) apply(text *content, to Applier, by string) error {
	set, err := f.parse(text)
	if err == nil {
		f.LogWarnings(set)
		err = f.withoutKeys(to.Apply(set, by+" "+f.Name))
	} else {
		markBroken(to)
	}
	if _, invalid := errors.AsType[*rules.Error](err); invalid {
		return err
	}
	return watch.Temporary(err) // for example, there may be room later
}

// report counts and logs the result of loading the file.
func (f *File) report(err error, to Applier, by string) {
	f.OnLoad(err)
	if err == nil {
		return
	}
	f.failures.Add(1)
	if _, unreadable := errors.AsType[*watch.ReadError](err); unreadable {
		markBroken(to)
		f.log.Error("the rule file cannot be read; the previous rules stay active", "error", err)
		return
	}
	for _, problem := range Problems(err) {
		f.log.Error("the rule file was not applied; the previous rules stay active", "by", by, "problem", problem)
	}
}

func markBroken(to Applier) {
	_ = to.Apply(nil, "") // cannot fail
}

// A large file whose size and time are unchanged is read less often: one poll is skipped for
// each pollBytes of it, but no more than maxSkippedPolls in a row.
const (
	pollBytes       = 4 << 20
	maxSkippedPolls = 30
)

func (f *File) isWorthReading() bool {
	list, err := f.list()
	idle := err == nil && list.stamp == f.stamp && f.watcher.Idle()
	if idle && f.skipped < min(list.bytes/pollBytes, maxSkippedPolls) {
		f.skipped++
		return false
	}
	f.stamp = list.stamp
	f.skipped = 0
	return true
}

// Problems returns the lines of an error; for a rule file, one for each problem.
func Problems(err error) (all []string) {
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
		all = append(all, fmt.Sprintf("%d more %s", bad.More, english.PluralWord(bad.More, "problem", "")))
	}
	return all
}

// LogWarnings logs the rules of set that are probably mistakes.
func (f *File) LogWarnings(set *rules.Set) {
	for _, warning := range Warnings(set) {
		if f.HideKeys {
			warning, _, _ = strings.Cut(warning, "\n") // further lines quote the file
			warning = hiding.Text(warning, hiding.Key)
		}
		f.log.Warn("a rule is probably a mistake", "problem", warning)
	}
}

// Metric counts the errors about the file that were logged.
func (f *File) Metric() *meter.Metric {
	return meter.CounterFunc("ringlimit_rule_file_errors_total",
		"Times the rule file could not be read or applied. The previous rules stayed active.",
		func() float64 { return float64(f.failures.Load()) })
}
