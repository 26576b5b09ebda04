package cli

import (
	"context"
	"errors"
	"flag"
	"log"
	"os"
	"os/signal"
	"syscall"
)

// Main calls run with a context that ends at SIGINT or SIGTERM. If run fails, it exits with code 1.
func Main(run func(context.Context) error) {
	log.SetFlags(0)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx)
	stop()
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		log.Fatal(err)
	}
}

// InTempDir calls run with a new directory, and then removes the directory.
func InTempDir(run func(dir string) error) error {
	dir, err := os.MkdirTemp("", "ringlimit-bench-")
	if err != nil {
		return err
	}
	err = run(dir)
	return errors.Join(err, os.RemoveAll(dir))
}
