package node

import (
	"context"
	"io"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

func TestAStalledLogAndAStalledBackupHoldUpNothing(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	set, err := rules.Parse("rules.yaml", []byte("tiers: {default: [{name: daily, algorithm: token_bucket, limit: 10, window: 24h}]}"))
	if err != nil {
		t.Fatal(err)
	}
	// stalled returns a pipe that blocks until the test ends or times out.
	stalled := func() (io.Reader, io.Writer) {
		reader, writer := io.Pipe()
		context.AfterFunc(ctx, func() { reader.Close() })
		return reader, writer
	}
	_, log := stalled()
	logger := slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	n, err := Start(ctx, Config{Name: "a", Peer: "127.0.0.1:0", Gossip: "127.0.0.1:0", Rules: set, Logger: logger})
	if err != nil {
		t.Fatal(err)
	}
	download, backup := stalled()
	var writing sync.WaitGroup
	writing.Go(func() { n.Backups().Take(ctx, backup) })
	download.Read(make([]byte, 1))

	v, err := n.Check(ctx, limit.Request{Key: "alice"})
	if err != nil || v.Remaining != 9 {
		t.Errorf("Check: %+v, %v", v, err)
	}
	n.Status(ctx)
	err = n.Leave(ctx)
	if err != nil || ctx.Err() != nil {
		t.Errorf("Leave: %v; the test's context: %v", err, ctx.Err())
	}
	cancel()
	writing.Wait()
}
