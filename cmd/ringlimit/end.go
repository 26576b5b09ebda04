package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
)

// endFlags are --for and --until, which say when a ban or a raise ends.
type endFlags struct {
	length time.Duration
	until  string
}

// bind defines the flags. what is "ban" or "raise".
func (f *endFlags) bind(cmd *cobra.Command, what string) {
	flags := cmd.Flags()
	flags.DurationVar(&f.length, "for", 0, "how long the "+what+" lasts, such as 1h or 7d")
	flags.StringVar(&f.until, "until", "", "when the "+what+" ends, such as 2027-01-17 or 2027-01-17T09:00:00Z")
	describeValue(flags.Lookup("for"), "a duration; write it like 30m, 12h, 7d or 2w")
}

// time returns the end, or the zero Time if the command has neither flag.
func (f *endFlags) time(cmd *cobra.Command) (time.Time, error) {
	switch {
	case !cmd.Flags().Changed("for"):
		return overrideEnd(cmd, f.until)
	case cmd.Flags().Changed("until"):
		return time.Time{}, errors.New("--for cannot be combined with --until; pass one or the other")
	case f.length < time.Second:
		return time.Time{}, fmt.Errorf("--for: is %v; it must be at least 1s", f.length)
	}
	return time.Now().Add(f.length).Truncate(time.Millisecond).UTC(), nil
}
