package main

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/front/adminfront"
	"github.com/ringlimit/ringlimit/rules"
)

// readBlockFile returns the addresses and networks in a published list. The file "-" is stdin.
func readBlockFile(file string) ([]string, error) {
	if file == "" {
		return nil, errors.New("--from: is empty; name a file, or - for stdin")
	}
	name, text, err := readText(file)
	if err != nil {
		return nil, err
	}
	return parseBlockFile(name, string(text))
}

// parseBlockFile returns the distinct addresses and networks in a list. A list without any is an error, because it
// is probably a download that has failed.
func parseBlockFile(name, text string) (networks []string, err error) {
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)
	seen := map[string]bool{}
	number := 0
	for line := range strings.Lines(text) {
		number++
		line, _, _ = strings.Cut(line, "#")
		line = strings.TrimSpace(strings.TrimPrefix(line, "\ufeff")) // joined files have a mark each
		if line == "" || line[0] == ';' {
			continue
		}
		entry, _ := rules.ListEntryFor(line)
		switch {
		case entry.IP == "":
			return nil, fmt.Errorf("%s:%d: %.64q is not an IP address or network; write one per line, like 192.0.2.1 or 2001:db8::/32", name, number, line)
		case seen[entry.IP]:
			continue
		case len(networks) == rules.MaxListEntries:
			return nil, fmt.Errorf("%s:%d: is one entry too many; at most %d are allowed", name, number, rules.MaxListEntries)
		}
		seen[entry.IP] = true
		networks = append(networks, entry.IP)
	}
	if len(networks) == 0 {
		return nil, fmt.Errorf("%s: has no IP address or network", name)
	}
	return networks, nil
}

// oneArgumentUnless requires one argument, or none if one of the flags takes its place.
func oneArgumentUnless(flags ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		for _, flag := range flags {
			if !cmd.Flags().Changed(flag) {
				continue
			}
			if len(args) > 0 {
				return fmt.Errorf("--%s: takes the place of IP-OR-KEY; remove one of them", flag)
			}
			return nil
		}
		return exactArgs(1)(cmd, args)
	}
}

// blockFile adds the addresses in a file to a change, and makes the change.
func (c *command) blockFile(cmd *cobra.Command, admin *adminFlags, file string, change rules.BlockChange) (err error) {
	change.Add, err = readBlockFile(file)
	if err != nil {
		return err
	}
	return c.changeBlocks(cmd, admin, change)
}

// unblockFile unblocks the addresses in a file.
func (c *command) unblockFile(cmd *cobra.Command, admin *adminFlags, file string) error {
	networks, err := readBlockFile(file)
	if err != nil {
		return err
	}
	return c.changeBlocks(cmd, admin, rules.BlockChange{Remove: networks})
}

// changedBlocks is the result of a change of many blocks with --output json.
type changedBlocks struct {
	rules.BlockCounts
	adminfront.Confirmation
}

func (c *command) changeBlocks(cmd *cobra.Command, admin *adminFlags, change rules.BlockChange) error {
	node, err := admin.client()
	if err != nil {
		return err
	}
	counts, err := node.ChangeBlocks(cmd.Context(), change)
	if err != nil {
		return err
	}
	if len(change.Add) > 0 {
		c.warnIfOnlyDomains(cmd, node)
	}
	c.warnUnlessStored(node.Confirmation())
	return c.out.print(changedBlocks{counts, node.Confirmation()}, func(w io.Writer) {
		fmt.Fprintf(w, "%d added, %d updated, %d unchanged, %d removed\n", counts.Added, counts.Updated, counts.Unchanged, counts.Removed)
	})
}
