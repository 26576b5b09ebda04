package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	adminapi "github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/admin/apiclient"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/limit"
)

// descriptorFlags are a request as Envoy makes them.
type descriptorFlags struct {
	domain      string
	descriptors []string
}

// bindInPlaceOf adds the flags, which cannot be combined with the named flags.
func (f *descriptorFlags) bindInPlaceOf(cmd *cobra.Command, others ...string) {
	cmd.Flags().StringVar(&f.domain, "domain", "", "domain of the Envoy request")
	cmd.Flags().StringArrayVar(&f.descriptors, "descriptor", nil, "Envoy descriptor, as key=value pairs such as plan=free,user=ann (repeatable); if a value contains a comma, put its pair in double quotes")
	cmd.MarkFlagsRequiredTogether("domain", "descriptor")
	for _, other := range others {
		cmd.MarkFlagsMutuallyExclusive("domain", other)
	}
}

// orKey checks the arguments of a command that takes either descriptors or a key.
func (f *descriptorFlags) orKey(cmd *cobra.Command, args []string) error {
	switch {
	case f.domain == "" && len(f.descriptors) == 0:
		return exactArgs(1)(cmd, args)
	case len(args) > 0:
		return errors.New("KEY cannot be combined with --domain and --descriptor; pass one or the other")
	}
	return nil
}

func (c *command) explainDescriptors(ctx context.Context, f *descriptorFlags, file string) error {
	if _, err := descriptor.ParseRequest(f.domain, f.descriptors); err != nil {
		return fmt.Errorf("--descriptor: %w", err)
	}
	all, err := f.explain(ctx, file, &c.admin)
	if wrongField(err) == "domain" {
		return fmt.Errorf("--%w", err)
	}
	if err != nil {
		return err
	}
	rows := [][]string{{"DESCRIPTOR", "ENTRY", "OUTCOME", "LIMIT"}}
	for _, x := range all.Descriptors {
		var limit []byte
		if x.Limit != nil {
			limit, _ = json.Marshal(x.Limit) // texts and numbers
		}
		rows = append(rows, []string{x.Descriptor, x.Entry, x.Outcome, string(limit)})
	}
	return c.out.print(all, func(w io.Writer) { table(w, rows) })
}

// explain explains the descriptors by a file, or if there is none has the node explain them.
func (f *descriptorFlags) explain(ctx context.Context, file string, admin *adminFlags) (all adminapi.ExplainedDescriptors, err error) {
	if file != "" {
		set, err := readRules(file)
		if err != nil {
			return all, err
		}
		return adminapi.ExplainDescriptors(set, f.domain, f.descriptors)
	}
	node, err := admin.client()
	if err != nil {
		return all, err
	}
	err = node.Explain(ctx, adminapi.ExplainRequest{Domain: f.domain, Descriptors: f.descriptors}, &all)
	return all, err
}

// wrongField returns the field that an error of the node or of this process is about, or "".
func wrongField(err error) string {
	if refused, ok := errors.AsType[*apiclient.Error](err); ok {
		return refused.Field
	}
	if invalid, ok := errors.AsType[*limit.InputError](err); ok {
		return invalid.Field
	}
	return ""
}
