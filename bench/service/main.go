// Service measures what ringlimit and the usual Redis libraries add to each request of a small web service, in all
// processes together. It prints Markdown tables. It needs Linux. See ../README.md.
//
//	go run -C bench ./service
package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/ringlimit/ringlimit/bench/internal/cli"
	"github.com/ringlimit/ringlimit/bench/internal/testbed"
)

func main() {
	cli.Main(func(ctx context.Context) error {
		opts, err := parseOptions(os.Args[1:], os.Stderr)
		if err != nil {
			return err
		}
		return cli.InTempDir(func(dir string) error { return run(ctx, opts, dir) })
	})
}

// run measures the selected rows and writes the tables. If a service fails, the others still run.
func run(ctx context.Context, opts *options, dir string) error {
	checkout, err := testbed.Checkout()
	if err != nil {
		return err
	}
	w := workspace{checkout, dir}

	r := &results{heading: opts.describe(ctx)}
	var errs []error
	for _, svc := range opts.services() {
		tables, err := svc.measure(ctx, opts, w)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", svc.title, err))
		}
		r.tables = append(r.tables, tables...)
	}
	if opts.selects(idleRow) {
		r.idle, err = measureIdle(ctx, opts, w)
		errs = append(errs, err)
	}
	_, err = fmt.Print(r.markdown())
	return errors.Join(append(errs, err, r.validate())...)
}
