package credentials

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

func TestAHungFileHoldsUpNeitherOtherFilesNorTheStop(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var log strings.Builder
		store, err := Open(settings.Default(), slog.New(slog.NewTextHandler(&log, nil)))
		if err != nil {
			t.Fatal(err)
		}
		polls := 0
		store.files["token_file"] = func() (bool, error) {
			polls++
			return false, nil
		}
		store.files["tls_cert"] = func() (bool, error) {
			<-t.Context().Done()
			return false, nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute+time.Millisecond)
		defer cancel()
		store.Watch(ctx)
		synctest.Wait()
		if polls != 60 || strings.Count(log.String(), "setting=tls_cert") != 1 {
			t.Errorf("the other file was polled %d times in a minute; the log is %q", polls, &log)
		}
	})
}
