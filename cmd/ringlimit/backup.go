package main

import (
	"context"
	"fmt"
	"io"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/internal/admin/apiclient"
	"github.com/ringlimit/ringlimit/internal/backup"
)

// savedBackup is the output of `ringlimit backup`.
type savedBackup struct {
	File    string `json:"file"`
	Bytes   int64  `json:"bytes"`
	Partial string `json:"partial,omitempty"`
}

func (c *command) backup() *cobra.Command {
	var partial bool
	cmd := c.withAdminFlags(&cobra.Command{
		Use:   "backup FILE",
		Short: "Save the cluster's rules, bans and counters",
		Long: `Save the cluster's rules, bans and counters. The file contains secrets.

If counters may be missing, for example because two nodes are down, the command
fails and leaves an existing file as it is.`,
		Example: "  ringlimit backup prod.backup --admin-token-file admin.token",
		Args:    exactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			node, err := c.admin.client()
			if err != nil {
				return err
			}
			saved, err := downloadBackup(cmd.Context(), node, args[0], partial)
			if err != nil {
				return fmt.Errorf("%s was not written: %w", args[0], suggestPartial(err))
			}
			note := ""
			if saved.Partial != "" {
				note = ", partial"
				fmt.Fprintln(c.stderr, "warning: counters may be missing:", printableLine(saved.Partial))
			}
			return c.out.print(savedBackup{args[0], saved.Bytes, saved.Partial}, func(w io.Writer) {
				fmt.Fprintf(w, "saved %s (%s%s)\n", printable(args[0]), humanize.Bytes(uint64(saved.Bytes)), note)
			})
		},
	})
	cmd.Flags().BoolVar(&partial, "partial", false, "if counters may be missing, save the others and mark the file as partial")
	return cmd
}

func downloadBackup(ctx context.Context, node *apiclient.Client, path string, partial bool) (backup.Saved, error) {
	download, err := node.DownloadBackup(ctx, partial)
	if err != nil {
		return backup.Saved{}, err
	}
	defer download.Close()
	return backup.Save(path, download)
}
