package node

import (
	"errors"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/bubble"
	"github.com/ringlimit/ringlimit/internal/files/hungdisk"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
)

func TestAMemberListThatReachesTheDiskLateIsReplaced(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		set := parseRules(t, `tiers: {default: [{name: all, algorithm: fixed_window, limit: 5, window: 1h}]}`)
		cfg := m.config(t, 0, set)
		cfg.DataDir = t.TempDir()
		a := start(t, cfg)
		defer stop(t, a)
		time.Sleep(3 * rememberEvery)
		withoutB := *a.list.Load()
		b := start(t, m.config(t, 1, set))
		settle(t, a, b)
		time.Sleep(3 * rememberEvery)

		responds := make(chan struct{})
		err := a.smallFiles.Write(0, func() error {
			<-responds
			return withoutB.Save(cfg.DataDir)
		})
		if !errors.Is(err, hungdisk.ErrHung) {
			t.Errorf("the write returned %v", err)
		}
		stop(t, b)
		time.Sleep(3 * rememberEvery)
		b = start(t, m.config(t, 1, set))
		defer stop(t, b)
		settle(t, a, b)
		close(responds)
		time.Sleep(3 * rememberEvery)

		saved, err := bootstrap.Load(cfg.DataDir)
		if err != nil || len(saved.Members) != 2 {
			t.Errorf("the file has %v, want both members; error: %v", saved, err)
		}
	})
}
