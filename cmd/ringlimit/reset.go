package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/internal/server/settings"
)

// resetRequest is the body of POST /v1/reset.
type resetRequest struct {
	Key        string            `json:"key,omitempty"`
	Route      string            `json:"route,omitempty"`
	Tier       string            `json:"tier,omitempty"`
	IP         string            `json:"ip,omitempty"`
	Attributes map[string]string `json:"attributes,omitempty"`
	Secret     bool              `json:"secret,omitempty"`
	Limit      json.RawMessage   `json:"limit,omitempty"`
	Rule       *string           `json:"rule,omitempty"`

	Domain      string   `json:"domain,omitempty"`
	Descriptors []string `json:"descriptors,omitempty"`
}

// resetResult is the response to POST /v1/reset.
type resetResult struct {
	Rules            []string `json:"rules"`
	UnreachedNodes   []string `json:"unreached_nodes,omitempty"`
	UnreachedRegions []string `json:"unreached_regions,omitempty"`
}

func (c *command) reset() *cobra.Command {
	var server serverFlags
	var envoy descriptorFlags
	var req resetRequest
	var rule string
	var attributes []string
	cmd := &cobra.Command{
		Use:   "reset {KEY | --domain NAME --descriptor PAIRS}",
		Short: "Give a client its whole quota back",
		Long: `Set the usage of the client KEY to zero. If a rule's block_for setting has blocked the
client, the reset also lifts the block. Identify the client with the same flags as for
"ringlimit check". Without --route, the reset covers all routes. If the client has no key,
pass its IP address as KEY. A gateway counts IPv6 clients by network, so pass the first
address of that network, such as 2001:db8:0:1::.

To reset a rule that counts by IP address or by an attribute, pass --ip or --attribute. If
KEY is an IP address, --ip defaults to that address. To reset a counter that all clients
share, name its rule with --rule. If the rule has one shared counter per route, --route
resets that route's counter.

A global limit is reset in every region. If a region does not confirm the reset, the command
exits with 2. You can safely repeat a reset.`,
		Example: `  ringlimit reset alice
  ringlimit reset alice --rule logins --ip 198.51.100.7
  ringlimit reset --domain edge --descriptor plan=free,user=ann`,
		Args: envoy.orKey,
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("rule") {
				req.Rule = &rule // even an empty one, so that the node refuses it
			}
			req.Domain = envoy.domain
			req.Descriptors = envoy.descriptors
			if err := req.complete(args, attributes); err != nil {
				return err
			}
			return c.askReset(cmd, server, &req)
		},
	}
	f := cmd.Flags()
	f.StringVar(&rule, "rule", "", "reset only the rule with this name (default: all of the client's rules)")
	f.StringVar(&req.Route, "route", "", `reset only the limits of this route, such as "POST /v1/charges"`)
	f.StringVar(&req.Tier, "tier", "", `tier of the client (default: the client's assigned tier, or else the tier "default")`)
	f.StringVar(&req.IP, "ip", "", "IP address of the client")
	f.StringArrayVar(&attributes, "attribute", nil, "attribute of the client, such as org=acme (repeatable)")
	f.BoolVar(&req.Secret, "secret", false, "mark KEY as confidential, so that the node hashes it if key hashing is on")
	bindLimit(f, &req.Limit)
	envoy.bindInPlaceOf(cmd, "rule", "limit", "route", "tier", "ip", "attribute", "secret")
	server.bind(f)
	settings.AcceptSpellings(f)
	return cmd
}

// complete adds the key and the attributes, and checks that all texts can be sent as JSON.
func (r *resetRequest) complete(args, attributes []string) error {
	if len(args) > 0 {
		r.Key = args[0]
	}
	if addr, err := netip.ParseAddr(strings.TrimPrefix(r.Key, "ip:")); err == nil && r.IP == "" {
		r.IP = addr.String()
	}
	var err error
	r.Attributes, err = parseAttributes(attributes)
	if err != nil {
		return err
	}
	return validText(map[string]string{
		"KEY": r.Key, "--route": r.Route, "--tier": r.Tier, "--ip": r.IP,
		"--descriptor": strings.Join(r.Descriptors, " "),
	})
}

// keys returns the keys to reset. An IP address stands for two keys: an application may send the address
// as it is, and a gateway adds a prefix.
func (r *resetRequest) keys() []string {
	addr, err := netip.ParseAddr(r.Key)
	if err != nil {
		return []string{r.Key}
	}
	return []string{r.Key, "ip:" + addr.Unmap().String()}
}

func (c *command) askReset(cmd *cobra.Command, server serverFlags, req *resetRequest) error {
	node, err := server.client()
	if err != nil {
		return err
	}
	result := resetResult{Rules: []string{}}
	for _, key := range req.keys() {
		req.Key = key
		body, err := node.Post(cmd.Context(), "/v1/reset", req)
		if err != nil {
			return err
		}
		var part resetResult
		if err := node.Decode(body, &part); err != nil {
			return err
		}
		result.add(&part)
	}
	if err := c.out.print(&result, result.print); err != nil {
		return err
	}
	if len(result.UnreachedRegions) > 0 {
		return errors.New("these regions did not confirm the reset of a global limit: " + strings.Join(result.UnreachedRegions, ", ") + "; repeat the reset, or run it there")
	}
	return nil
}

// add merges the result of another reset into r.
func (r *resetResult) add(other *resetResult) {
	r.Rules = appendNew(r.Rules, other.Rules)
	r.UnreachedNodes = appendNew(r.UnreachedNodes, other.UnreachedNodes)
	r.UnreachedRegions = appendNew(r.UnreachedRegions, other.UnreachedRegions)
}

// appendNew appends the names that list does not have yet.
func appendNew(list, names []string) []string {
	for _, name := range names {
		if !slices.Contains(list, name) {
			list = append(list, name)
		}
	}
	return list
}

func (r *resetResult) print(w io.Writer) {
	if len(r.Rules) == 0 {
		fmt.Fprintln(w, "nothing to reset: no rule counts this client")
		return
	}
	fmt.Fprintln(w, "reset", strings.Join(r.Rules, ", "))
	if len(r.UnreachedNodes) > 0 {
		fmt.Fprintf(w, "warning: %s did not answer, and may deny the client for 5 more seconds\n", printable(strings.Join(r.UnreachedNodes, ", ")))
	}
}
