package main

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/ringlimit/ringlimit/internal/server"
	"github.com/ringlimit/ringlimit/internal/server/settings"
)

// notifyInterval is how often the state of the server is checked for changes.
const notifyInterval = 100 * time.Millisecond

// supervisor is systemd, for a unit of Type=notify. The zero value is none.
type supervisor struct {
	notify   func(state string)
	watchdog time.Duration // systemd ends the process after this long without a notification; 0 disables that
}

func findSupervisor(env settings.Env) supervisor {
	if socket, _ := env("NOTIFY_SOCKET"); socket == "" {
		return supervisor{}
	}
	watchdog, _ := daemon.SdWatchdogEnabled(false)
	return supervisor{func(state string) { _, _ = daemon.SdNotify(false, state) }, watchdog} // if notifying fails, its timeouts apply
}

// follow reports the state of the node to the supervisor until stop is called. It goes on while the node drains,
// which may take longer than the watchdog waits.
func (s supervisor) follow(condition func() string) (stop func()) {
	if s.notify == nil {
		return func() {}
	}
	done := make(chan struct{})
	var following sync.WaitGroup
	following.Go(func() {
		told, fed := "", time.Now()
		for ticks := time.Tick(notifyInterval); ; {
			if is := condition(); is != told {
				s.notify(is)
				told = is
			}
			if s.watchdog > 0 && time.Since(fed) > s.watchdog/4 {
				s.notify(daemon.SdNotifyWatchdog)
				fed = time.Now()
			}
			select {
			case <-ticks:
			case <-done:
				return
			}
		}
	})
	return func() { close(done); following.Wait() }
}

// condition returns the state of the server, as a message of sd_notify(3). It takes the lock under which counters change
// hands, so that a node that hangs there starves the watchdog.
func condition(srv *server.Server) string {
	line := func(text string) string { return "STATUS=" + strings.ReplaceAll(text, "\n", " ") }
	switch err := srv.Ready(); {
	case errors.Is(err, server.ErrDraining):
		return daemon.SdNotifyStopping + "\n" + line("handing off counters")
	case err != nil:
		return line(err.Error())
	}
	n := srv.Node()
	is := fmt.Sprintf("%s, ring %016x", plural(len(n.Members()), "member"), n.RingFingerprint())
	return daemon.SdNotifyReady + "\n" + line(strings.Join(append(n.Warnings(), is), "; "))
}
