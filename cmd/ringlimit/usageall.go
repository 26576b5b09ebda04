package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	adminapi "github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/files/wholefile"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// The flags of usage that need --all, and those that also work without it.
var (
	onlyAllUsageFlags = []string{"rule", "above", "blocked", "partial", "file"}
	sharedUsageFlags  = []string{"all", "tier", "output", "ca", "cert", "key-file", "admin", "admin-token-file"}
)

// previousUsageFlags are the flags that work with --previous, besides the shared ones.
var previousUsageFlags = []string{"previous", "rule", "partial", "file", "account", "secret"}

// exportFlags are --all, --previous and their flags.
type exportFlags struct {
	all    bool
	file   string
	filter status.CounterFilter
}

func (x *exportFlags) bind(f *pflag.FlagSet, output *format) {
	f.BoolVar(&x.all, "all", false, "list every counter of the cluster, in place of KEY")
	f.BoolVar(&x.filter.Previous, "previous", false, "show the totals of the previous day, week, month or year")
	f.StringVar(&x.filter.Rule, "rule", "", "with --all or --previous: only this rule")
	f.Var((*percentage)(&x.filter.Above), "above", "with --all: only counters that have used at least this share, such as 80%")
	f.BoolVar(&x.filter.Blocked, "blocked", false, "with --all: only clients that are blocked or have nothing left")
	f.BoolVar(&x.filter.Partial, "partial", false, "with --all or --previous: if counters may be missing, list the others and end with a line that says so")
	f.StringVar(&x.file, "file", "", "with --all or --previous: write to this file, which is replaced only if the command succeeds")
	f.Var(tableFormat{output}, "output", "output format: text or json; with --all or --previous also csv")
	describeValue(f.Lookup("above"), "a percentage from 0% to 100%; write it like 80%")
	describeValue(f.Lookup("output"), "text, json or csv")
}

// checkArgs checks the arguments and the flags of the command usage.
func (x *exportFlags) checkArgs(cmd *cobra.Command, args []string, output format) error {
	flags := cmd.Flags()
	wrongForAll := checkExportFlags(flags, "all", append([]string{"previous"}, onlyAllUsageFlags...))
	wrongForPrevious := checkExportFlags(flags, "previous", previousUsageFlags)
	wrongKey := orAccount(exactArgs(1))(cmd, args)
	needsAll := slices.IndexFunc(onlyAllUsageFlags, flags.Changed)
	switch {
	case x.all && len(args) > 0:
		return errors.New("--all lists all clients; remove it, or remove KEY" + hintForBool(flags, args))
	case x.all && x.filter.Previous:
		return cmp.Or(wrongForAll, wrongForPrevious)
	case x.all:
		return wrongForAll
	case x.filter.Previous:
		return cmp.Or(wrongForPrevious, wrongKey)
	case needsAll >= 0:
		return fmt.Errorf("--%s: needs --all", onlyAllUsageFlags[needsAll])
	case output == csvFormat:
		return errors.New("--output: csv needs --all or --previous")
	}
	return wrongKey
}

// checkExportFlags refuses the flags that do not work with --all or --previous, whose own flags are given.
func checkExportFlags(flags *pflag.FlagSet, export string, own []string) (err error) {
	flags.Visit(func(f *pflag.Flag) {
		switch {
		case f.Name == "server" || f.Name == "token-file":
			err = fmt.Errorf("--%s: --%s asks the admin port; use --admin and --admin-token-file", f.Name, export)
		case !slices.Contains(own, f.Name) && !slices.Contains(sharedUsageFlags, f.Name):
			err = fmt.Errorf("--%s: cannot be used with --%s", f.Name, export)
		}
	})
	return err
}

// exportUsage is the command usage with --all or --previous.
func (c *command) exportUsage(ctx context.Context, args []string, req *clientRequest, x *exportFlags) error {
	if err := req.complete(args); err != nil {
		return err
	}
	filter := x.filter
	filter.Tier, filter.Key, filter.Account = req.Tier, req.key, req.Attributes[limit.AccountAttribute]
	if !x.all && filter.Key == "" && filter.Account == "" { // an unset variable in a script must not select everybody
		return errors.New("KEY: is empty; give a key, or use --all")
	}
	c.admin.tls = c.server.tls
	list := func(to io.Writer) error { return c.listUsage(ctx, filter, to) }
	if x.file == "" {
		return list(c.out.w)
	}
	if _, err := wholefile.Write(x.file, list); err != nil {
		return fmt.Errorf("%s was not written: %w", x.file, err)
	}
	return nil
}

// listUsage writes the counters as they arrive.
func (c *command) listUsage(ctx context.Context, filter status.CounterFilter, to io.Writer) error {
	const progressSteps = 1000
	node, err := c.admin.client()
	if err != nil {
		return err
	}
	bar := newProgress(c.stderr)
	defer bar.clear()
	out := bufio.NewWriterSize(bar.sharing(to), 64<<10)
	columns := counterColumns
	if filter.Previous {
		columns = totalColumns
	}
	rows := newCounterWriter(c.out.format, columns, out)
	err = node.AllUsage(ctx, filter, func(line *adminapi.UsageLine) error {
		if filter.Previous && line.Total != nil || !filter.Previous && line.Counter != nil {
			return rows.write(line)
		}
		err := out.Flush() // the bar must not appear in the middle of a row
		if line.Progress != nil {
			bar.show("listing counters", int64(*line.Progress*progressSteps), progressSteps)
		}
		return err
	})
	incomplete, isPartial := errors.AsType[*status.IncompleteError](err)
	if err != nil && !isPartial {
		_ = out.Flush() // the listing's error matters more
		return suggestPartial(err)
	}
	if err := rows.end(); err != nil {
		return err
	}
	if isPartial {
		bar.clear()
		fmt.Fprintln(c.stderr, "warning:", printableLine(incomplete.Error()))
		if err := markPartial(c.out.format, columns, out, incomplete.Reason); err != nil {
			return err
		}
	}
	return out.Flush()
}

// sharing returns a writer to w that first removes the bar, if w is a terminal too.
func (p *progress) sharing(w io.Writer) io.Writer {
	if newProgress(w).terminal == nil {
		return w
	}
	return barClearer{p, w}
}

type barClearer struct {
	bar *progress
	w   io.Writer
}

func (b barClearer) Write(text []byte) (int, error) {
	b.bar.clear()
	return b.w.Write(text)
}

// percentage is a flag for a share from 0 to 1. It needs the sign %, because 1 could mean 1% or all.
type percentage float64

func (p *percentage) Type() string { return "percent" }

func (p *percentage) String() string {
	if *p == 0 {
		return ""
	}
	return fmt.Sprintf("%g%%", float64(*p)*100)
}

func (p *percentage) Set(text string) error {
	number, hasSign := strings.CutSuffix(strings.TrimSpace(text), "%")
	value, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if valid := hasSign && err == nil && value >= 0 && value <= 100; !valid {
		return errors.New("must be from 0% to 100%")
	}
	*p = percentage(value / 100)
	return nil
}

const csvFormat format = "csv"

// tableFormat is the flag --output of a command that can also write CSV.
type tableFormat struct{ *format }

func (f tableFormat) Set(text string) error {
	if strings.EqualFold(text, string(csvFormat)) {
		*f.format = csvFormat
		return nil
	}
	return f.format.Set(text)
}
