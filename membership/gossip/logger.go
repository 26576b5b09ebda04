package gossip

import (
	"context"
	"log"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"
)

// linesPerSecond limits what memberlist may log. It writes a line for every invalid packet, and
// anybody can send those.
const linesPerSecond = 50

// newLogger returns a logger for memberlist that writes to slog. Its lines contain their level
// as text.
func newLogger(r *refusals, patience func() time.Duration) *log.Logger {
	return log.New(&lineWriter{to: r.log, refusals: r, patience: patience}, "", 0)
}

type lineWriter struct {
	to       *slog.Logger
	refusals *refusals
	patience func() time.Duration

	mu      sync.Mutex
	second  time.Time
	lines   int
	dropped int
}

// Write gets one line in each call.
func (w *lineWriter) Write(line []byte) (int, error) {
	level, text := parseLine(string(line))
	if level == slog.LevelWarn && w.isRefusal(text) {
		return len(line), nil
	}
	if strings.Contains(text, "but UDP probes failed") && w.patience() > 0 {
		level = slog.LevelDebug // the cause is a lack of CPU, not the network
	}
	if !w.to.Enabled(context.Background(), level) {
		return len(line), nil
	}
	dropped, ok := w.admit(time.Now())
	if dropped > 0 {
		w.to.Warn("dropped some memberlist log messages", "dropped", dropped)
	}
	if ok {
		w.to.Log(context.Background(), level, text, "from", "memberlist")
	}
	return len(line), nil
}

// isRefusal reports whether a line only says that a node does not fit. It has then been told in
// plain words. Where the line does not name the node, whoever asked memberlist for it tells.
func (w *lineWriter) isRefusal(text string) bool {
	text, from, named := strings.Cut(text, " from=")
	why := explain(text)
	if why == nil || !why.refused {
		return false
	}
	if named {
		w.refusals.tellOfCaller(from, why)
	}
	return true
}

// admit counts a line. At the start of a second it also returns how many lines were dropped before.
func (w *lineWriter) admit(now time.Time) (dropped int, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now.Sub(w.second) >= time.Second {
		dropped, w.dropped = w.dropped, 0
		w.second, w.lines = now, 0
	}
	w.lines++
	if w.lines > linesPerSecond {
		w.dropped++
		return dropped, false
	}
	return dropped, true
}

// unread are the beginnings of lines about messages that this node cannot read, or that are not for
// it. Members send some to a node that was restarted, for up to a minute.
var unread = []string{"Decrypt packet failed", "discarding packet", "Failed to decode", "Failed to send error", "Got ping for unexpected node"}

// parseLine parses "[LEVEL] memberlist: text". Errors become warnings: memberlist logs one for
// each peer that vanishes, which is normal in a cluster. A line without a level is unexpected,
// so it is a warning too.
func parseLine(line string) (slog.Level, string) {
	line = strings.TrimSpace(line)
	level := slog.LevelWarn
	if tag, rest, ok := strings.Cut(line, "] "); ok && strings.HasPrefix(tag, "[") {
		line = rest
		switch tag[1:] {
		case "DEBUG":
			level = slog.LevelDebug
		case "INFO":
			level = slog.LevelInfo
		}
	}
	text := strings.TrimPrefix(line, "memberlist: ")
	isUnread := slices.ContainsFunc(unread, func(start string) bool { return strings.HasPrefix(text, start) })
	if isUnread || strings.HasSuffix(text, errOtherService.text) {
		level = slog.LevelDebug
	}
	return level, text
}
