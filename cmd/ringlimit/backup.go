package main

import (
	"fmt"
	"io"
	"os"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/front/adminfront"
	"github.com/ringlimit/ringlimit/internal/backup"
)

// savedBackup is the output of `ringlimit backup`.
type savedBackup struct {
	File  string `json:"file"`
	Bytes int64  `json:"bytes"`
}

func (c *command) backup() *cobra.Command {
	var admin adminFlags
	cmd := &cobra.Command{
		Use:     "backup FILE",
		Short:   "Save the cluster's rules, bans and counters",
		Long:    "Save the cluster's rules, bans and counters. The file contains secrets.",
		Example: "  ringlimit backup prod.backup --admin-token-file admin.token",
		Args:    exactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			node, err := admin.client()
			if err != nil {
				return err
			}
			download, err := node.DownloadBackup(cmd.Context())
			if err != nil {
				return err
			}
			defer download.Close()
			size, err := backup.Save(args[0], download)
			if err != nil {
				return fmt.Errorf("%s was not written: %w", args[0], err)
			}
			return c.out.print(savedBackup{args[0], size}, func(w io.Writer) {
				fmt.Fprintf(w, "saved %s (%s)\n", printable(args[0]), humanize.Bytes(uint64(size)))
			})
		},
	}
	admin.bind(cmd.Flags(), c.env)
	return cmd
}

func (c *command) restore() *cobra.Command {
	var admin adminFlags
	cmd := &cobra.Command{
		Use:     "restore FILE",
		Short:   "Merge a backup into the cluster",
		Long:    "Merge a backup into the cluster. This deletes nothing and lowers no counter.",
		Example: "  ringlimit restore prod.backup --admin-token-file admin.token",
		Args:    exactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			node, err := admin.client()
			if err != nil {
				return err
			}
			file, err := os.Open(args[0])
			if err != nil {
				return err
			}
			defer file.Close()
			if err := checkBackup(file); err != nil {
				return fmt.Errorf("%s: %w", args[0], err)
			}
			body, err := node.UploadBackup(cmd.Context(), file)
			if err != nil {
				return err
			}
			var r adminfront.Restored
			return c.out.show(node, body, &r, func(w io.Writer) {
				fmt.Fprintf(w, "restored the backup of %s: %s, %s, %d expired\n",
					r.Created.Format(time.RFC3339), plural(r.RuleChanges, "rule change"), plural(r.Counters, "counter"), r.Expired)
			})
		},
	}
	admin.bind(cmd.Flags(), c.env)
	return cmd
}

// checkBackup avoids uploading a damaged file. A pipe can be read only once, so it is checked by the node alone.
func checkBackup(file *os.File) error {
	info, err := file.Stat()
	if err != nil {
		return err
	}
	if info.Mode()&os.ModeNamedPipe != 0 {
		return nil
	}
	if err := backup.CheckSum(file); err != nil {
		return err
	}
	_, err = file.Seek(0, io.SeekStart)
	return err
}
