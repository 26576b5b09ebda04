package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/internal/admin/apiclient"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/descriptor"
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

func (f *descriptorFlags) request() (*descriptor.Request, error) {
	req := &descriptor.Request{Domain: f.domain}
	for _, text := range f.descriptors {
		d, err := descriptor.Parse(text)
		if err != nil {
			return nil, fmt.Errorf("--descriptor: %w", err)
		}
		req.Descriptors = append(req.Descriptors, d)
	}
	return req, nil
}

// explainedDescriptor says which limit a descriptor meets, or why none.
type explainedDescriptor struct {
	Descriptor string            `json:"descriptor"`
	Entry      string            `json:"entry"` // the last that it has reached
	Limit      *descriptor.Limit `json:"rate_limit,omitempty"`
	Outcome    string            `json:"outcome"`
}

func (c *command) explainDescriptors(ctx context.Context, f *descriptorFlags, file string, admin *adminFlags) error {
	req, err := f.request()
	if err != nil {
		return err
	}
	set, err := rulesFrom(file, admin, func(node *apiclient.Client) (*rules.Set, error) { return node.Rules(ctx) })
	if err != nil {
		return err
	}
	domain := set.Domain(f.domain)
	if domain == nil {
		return fmt.Errorf("--domain: %q is unknown, so its requests are allowed; known domains: %q", f.domain, set.Domains())
	}
	statuses, err := domain.Match(req)
	if err != nil {
		return err
	}
	var all []explainedDescriptor
	rows := [][]string{{"DESCRIPTOR", "ENTRY", "OUTCOME", "LIMIT"}}
	for i, d := range req.Descriptors {
		trail := domain.Follow(d.Pairs)
		x := explainedDescriptor{Descriptor: f.descriptors[i], Limit: statuses[i].Limit, Outcome: outcomeOf(d.Pairs, trail, &statuses[i])}
		if len(trail) > 0 {
			x.Entry = trail[len(trail)-1].Path()
		}
		if _, settles := d.HoldID(); settles {
			x.Entry, x.Outcome = "", "no limit: it settles a hold"
		}
		var limit []byte
		if x.Limit != nil {
			limit, _ = json.Marshal(x.Limit) // texts and numbers
		}
		all, rows = append(all, x), append(rows, []string{x.Descriptor, x.Entry, x.Outcome, string(limit)})
	}
	return c.out.print(map[string]any{"descriptors": all}, func(w io.Writer) { table(w, rows) })
}

func outcomeOf(pairs []descriptor.Pair, trail []*descriptor.Entry, s *descriptor.Status) string {
	switch n := len(trail); {
	case n < len(pairs):
		return fmt.Sprintf("no limit: level %d has no entry for %s", n+1, pairs[n])
	case trail[n-1].Limit == nil:
		return "no limit: the matching entry sets no limit"
	case s.Limit == nil:
		return "no limit: replaced by the limit of another descriptor"
	case s.Entry.ShadowMode:
		return "applies in shadow mode"
	case s.Entry.QuotaMode:
		return "applies as a quota"
	}
	return "applies"
}
