package replicas

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

func TestOnlyOneReplicaWithoutASecretIsReady(t *testing.T) {
	const lower, higher = "10.0.0.1", "10.0.0.3"
	for name, c := range map[string]struct {
		host        string
		otherServes bool
		wasAlone    bool
		ready       bool
	}{
		"the service leads to itself":  {host: podHost, otherServes: true, ready: true},
		"the other waits":              {host: higher, ready: true},
		"the other was there first":    {host: lower, otherServes: true},
		"both are ready, it is lower":  {host: lower, otherServes: true, wasAlone: true, ready: true},
		"both are ready, it is higher": {host: higher, otherServes: true, wasAlone: true},
	} {
		bubble.Test(t, func(t *testing.T) {
			finder, cut := behindService(t, current(c.otherServes))
			cut.Store(c.wasAlone)
			sole := NewSole(finder, c.host)
			if sole.Ready() == nil {
				t.Errorf("%s: ready before it has looked", name)
			}
			go sole.Run(t.Context(), slog.New(slog.DiscardHandler))
			time.Sleep(time.Minute)
			cut.Store(false)
			time.Sleep(time.Minute)
			err := sole.Ready()
			if c.ready != (err == nil) || err != nil && !strings.Contains(err.Error(), "no secret") {
				t.Errorf("%s: got %v, want ready: %v", name, err, c.ready)
			}
			cut.Store(true)
			time.Sleep(rememberTime + 2*lookEvery)
			if err := sole.Ready(); err != nil {
				t.Errorf("%s: after the other has gone: %v", name, err)
			}
		})
	}
}
