package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"

	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/rules"
)

func (c *command) diffRules() *cobra.Command {
	var admin adminFlags
	cmd := &cobra.Command{
		Use:   "diff FILE",
		Short: "Say what a rule file would change at a running node",
		Long: `Say what a rule file would change at a running node, from what is in force there
to what the file says. What the file lacks is told as removed; a SIGHUP would leave
it as it is.

Exit codes: 0 nothing differs, 1 something does, 2 an error.`,
		Args: exactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			to, err := readRules(args[0])
			if err != nil {
				return err
			}
			node, err := admin.client()
			if err != nil {
				return err
			}
			from, err := node.rules(cmd.Context())
			if err != nil {
				return err
			}
			if from, err = node.underKeys(cmd.Context(), from, to.SecretClients()); err != nil {
				return err
			}
			changes := append([]rules.Change{}, rules.Diff(from, to)...)
			err = c.out.print(map[string]any{"changes": changes}, func(w io.Writer) {
				for _, change := range changes {
					fmt.Fprintln(w, change)
				}
			})
			if err == nil && len(changes) > 0 {
				return errDiffers
			}
			return err
		},
	}
	admin.bind(cmd.Flags(), c.env)
	return cmd
}

// rules returns all rules in force at the node.
func (c *client) rules(ctx context.Context) (*rules.Set, error) {
	body, err := c.get(ctx, "/v1/limits")
	if err != nil {
		return nil, err
	}
	var all struct {
		Tiers, Clients, Domains map[string]json.RawMessage
		Regions                 json.RawMessage
	}
	if err := decode(c, body, &all); err != nil {
		return nil, err
	}
	bodies := map[rules.EntityName][]byte{}
	for name, body := range all.Tiers {
		bodies[rules.EntityName{Kind: rules.TierEntity, Name: name}] = body
	}
	for name, body := range all.Clients {
		bodies[rules.EntityName{Kind: rules.ClientEntity, Name: name}] = body
	}
	for name, body := range all.Domains {
		bodies[rules.EntityName{Kind: rules.DomainEntity, Name: name}] = body
	}
	if all.Regions != nil {
		bodies[rules.EntityName{Kind: rules.RegionsEntity, Name: rules.RegionList}] = all.Regions
	}
	return readable(c, bodies)
}

// underKeys returns the rules of the node with the entries of clients whose keys are secrets under
// those keys, as a rule file has them. Only nodes can hash a key.
func (c *client) underKeys(ctx context.Context, set *rules.Set, keys []string) (*rules.Set, error) {
	bodies := map[rules.EntityName][]byte{}
	defer c.http.CloseIdleConnections()
	for _, key := range keys {
		name := rules.EntityName{Kind: rules.ClientEntity, Name: key}
		found, err := c.exchange(ctx, request{method: http.MethodGet, path: pathOf(name)})
		if refused, ok := errors.AsType[*nodeError](err); ok && refused.Status == http.StatusNotFound || err == nil && found.at == "" {
			continue
		}
		if err != nil {
			return nil, err
		}
		hashed, err := url.PathUnescape(path.Base(found.at))
		if err != nil {
			return nil, fmt.Errorf("%s sent an invalid Content-Location: %w", c.base, err)
		}
		bodies[rules.EntityName{Kind: rules.ClientEntity, Name: hashed}] = nil
		bodies[name] = append([]byte(`{"secret":true,`), bytes.TrimPrefix(found.body, []byte("{"))...)
	}
	set, _ = set.WithLenient(bodies)
	return set, nil
}

// readable compiles the rules of a node. It accepts a client whose tier does not exist, but not
// rules that this version cannot read.
func readable(c *client, bodies map[rules.EntityName][]byte) (*rules.Set, error) {
	set, warnings := new(rules.Set).WithLenient(bodies)
	n := 0
	for range set.Entities() {
		n++
	}
	if n != len(bodies) {
		return nil, fmt.Errorf("%s has rules that this version cannot read: %s", c.base, warnings[0])
	}
	return set, nil
}
