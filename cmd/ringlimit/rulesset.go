package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/internal/duration"
	"github.com/ringlimit/ringlimit/internal/rulestore/entrypatch"
	"github.com/ringlimit/ringlimit/internal/text/timestamp"
)

func (c *command) setRules() *cobra.Command {
	var of target
	var change changeFlags
	var unset []string
	var until string
	cmd := c.withAdminFlags(&cobra.Command{
		Use:   "set {--account NAME | --client ID} [FIELD=VALUE]...",
		Short: "Change some fields of an account or client",
		Long: `Change some fields of an account's or client's entry, and keep all others, even if somebody
else changes them at the same time. The entry is created if it does not exist.

FIELD is tier, account, billing_day, secret, or overrides.RULE.NAME, where NAME is limit,
burst or another field of an override.

With --until, the overrides are temporary. A permanent override of the same rule stays in the
entry, and applies again afterwards.`,
		Example: `  ringlimit rules set --account acme tier=pro billing_day=17
  ringlimit rules set --account acme overrides.monthly.limit=9000 --until 7d
  ringlimit rules set --account acme --unset overrides.monthly.temporary`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, err := of.take(cmd, args); err != nil {
				return err
			}
			ask, err := change.request(cmd, http.MethodPatch, &of)
			if err != nil {
				return err
			}
			end, err := overrideEnd(cmd, until)
			if err != nil {
				return err
			}
			ask.Body, err = patchOf(args, unset, end)
			if err != nil {
				return err
			}
			node, err := c.admin.client()
			if err != nil {
				return err
			}
			return c.change(cmd.Context(), node, of.name(), ask, nil)
		},
	})
	change.bind(cmd)
	cmd.Flags().StringVar(&of.client, "client", "", "change this client's entry")
	cmd.Flags().StringVar(&of.account, "account", "", "change this account's entry")
	cmd.MarkFlagsOneRequired("client", "account")
	cmd.MarkFlagsMutuallyExclusive("client", "account")
	cmd.Flags().StringArrayVar(&unset, "unset", nil, "remove a field, such as billing_day or overrides.monthly; can be repeated")
	cmd.Flags().StringVar(&until, "until", "", "when the overrides end: a time such as 2027-01-17, or a duration such as 24h or 7d")
	return cmd
}

// overrideEnd returns the time that --until names, or the zero Time without that flag.
func overrideEnd(cmd *cobra.Command, text string) (time.Time, error) {
	if !cmd.Flags().Changed("until") {
		return time.Time{}, nil
	}
	if end, ok := timestamp.Parse(text); ok && !end.IsZero() {
		return end, nil
	}
	length, err := duration.Parse(text)
	if err != nil || length < time.Second {
		return time.Time{}, fmt.Errorf("--until: is %q; give a time such as 2027-01-17 or 2027-01-17T09:00:00Z, or a duration such as 24h or 7d", text)
	}
	return time.Now().Add(length).Round(time.Second).UTC(), nil
}

// patchOf returns the merge patch for the arguments of `rules set`.
func patchOf(assignments, unset []string, until time.Time) ([]byte, error) {
	if len(assignments)+len(unset) == 0 {
		return nil, errors.New("nothing to change; give a field such as tier=pro, or --unset")
	}
	if len(assignments) == 0 && !until.IsZero() {
		return nil, errors.New("--until: needs an override, such as overrides.monthly.limit=9000")
	}
	patch := entrypatch.Builder{}
	for _, assignment := range assignments {
		if err := patch.Set(assignment, until); err != nil {
			return nil, err
		}
	}
	for _, field := range unset {
		if err := patch.Unset(field); err != nil {
			return nil, err
		}
	}
	return json.Marshal(patch)
}
