package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

func (c *command) explainRules() *cobra.Command {
	var admin adminFlags
	var req limit.Request
	var ip, file string
	var ignorePathCase bool
	var bits int
	var envoy descriptorFlags
	cmd := &cobra.Command{
		Use:   "explain {--key KEY | --domain NAME --descriptor PAIRS}",
		Short: "Say which rules a request would meet, which win, and why",
		Long: `Say which rules a request would meet, which win, and why: those in force at a node,
or with --rules those of a file. Nothing is counted.`,
		Args: exactArgs(0),
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if envoy.domain != "" {
				return c.explainDescriptors(cmd.Context(), &envoy, file, &admin)
			}
			if err := validText(map[string]string{"--key": req.Key, "--route": req.Route, "--tier": req.Tier, "--ip": ip}); err != nil {
				return err
			}
			if req.IP, err = front.ParseIP("ip", ip); err != nil {
				return err
			}
			if err := req.Validate(); err != nil {
				return err
			}
			if bits < 1 || bits > 128 {
				return fmt.Errorf("--ipv6-prefix: is %d; it must be from 1 to 128", bits)
			}
			set, err := rulesFrom(file, &admin, func(node *client) (*rules.Set, error) { return node.rulesFor(cmd.Context(), &req) })
			if err != nil {
				return err
			}
			if ignorePathCase {
				set = set.IgnoringPathCase()
			}
			if file != "" {
				set = set.WithIPv6Prefix(bits)
			}
			x, err := set.Explain(&req)
			if err != nil {
				return err
			}
			return c.out.print(x, func(w io.Writer) { explanationText(w, &x) })
		},
	}
	f := cmd.Flags()
	f.StringVar(&req.Key, "key", "", "who is limited; a client that is known by its address is ip:192.0.2.1")
	f.StringVar(&req.Route, "route", "", `what is called, such as "POST /v1/charges"`)
	f.StringVar(&req.Tier, "tier", "", "the key's tier (default: that of its entry among the clients, else the tier named default)")
	f.StringVar(&ip, "ip", "", "the client's address")
	f.StringToStringVar(&req.Attributes, "attribute", nil, "a further dimension, name=value; repeat it for more")
	f.IntVar(&bits, "ipv6-prefix", rules.DefaultIPv6Prefix, "with --rules: how many bits of an IPv6 address tell clients apart (identity.ipv6_prefix); a node that is asked says so itself")
	f.StringVar(&file, "rules", "", "rule file, in place of a node")
	f.BoolVar(&ignorePathCase, "ignore-path-case", false, "as by a node with this setting; a node that is asked says so itself")
	admin.bind(f, c.env)
	envoy.bind(cmd)
	cmd.MarkFlagsMutuallyExclusive("rules", "admin")
	cmd.MarkFlagsMutuallyExclusive("ipv6-prefix", "admin")
	return cmd
}

// rulesFrom reads the file, or if there is none fetches rules from the node.
func rulesFrom(file string, admin *adminFlags, fetch func(*client) (*rules.Set, error)) (*rules.Set, error) {
	if file != "" {
		return readRules(file)
	}
	node, err := admin.client()
	if err != nil {
		return nil, err
	}
	return fetch(node)
}

// rulesFor returns the node's rules that could apply to the request, with the node's settings
// for them.
func (c *client) rulesFor(ctx context.Context, req *limit.Request) (*rules.Set, error) {
	set, err := c.entitiesFor(ctx, req)
	if err != nil {
		return nil, err
	}
	if c.ignorePathCase {
		set = set.IgnoringPathCase()
	}
	if c.ipv6Prefix > 0 {
		set = set.WithIPv6Prefix(c.ipv6Prefix)
	}
	return set, nil
}

// entitiesFor fetches at most three entities, however many there are, unless the key is an address.
func (c *client) entitiesFor(ctx context.Context, req *limit.Request) (*rules.Set, error) {
	bodies := map[rules.EntityName][]byte{}
	entry, err := c.fetch(ctx, rules.EntityName{Kind: rules.ClientEntity, Name: req.Key}, bodies)
	if err != nil {
		return nil, err
	}
	if _, err := front.ParseIP("key", strings.TrimPrefix(req.Key, "ip:")); err == nil && len(bodies) == 0 {
		return c.rules(ctx) // any client's entry may be for its network
	}
	for _, tier := range []string{req.Tier, entry.Tier, rules.DefaultTier} {
		if tier == "" {
			continue
		}
		if _, err := c.fetch(ctx, rules.EntityName{Kind: rules.TierEntity, Name: tier}, bodies); err != nil {
			return nil, err
		}
	}
	if _, exists := bodies[rules.EntityName{Kind: rules.TierEntity, Name: req.Tier}]; req.Tier != "" && !exists {
		return nil, fmt.Errorf("tier: %q is unknown at %s; ringlimit rules get prints all", req.Tier, c.base)
	}
	return readable(c, bodies)
}

// fetch adds an entity to bodies if it exists.
func (c *client) fetch(ctx context.Context, n rules.EntityName, bodies map[rules.EntityName][]byte) (e entry, err error) {
	body, err := c.get(ctx, pathOf(n))
	if refused, ok := errors.AsType[*nodeError](err); ok && refused.Status == http.StatusNotFound {
		return e, nil
	}
	if err == nil {
		bodies[n] = body
		err = decode(c, body, &e)
	}
	return e, err
}

func explanationText(w io.Writer, x *rules.Explanation) {
	fmt.Fprintf(w, "tier %s", x.Tier)
	if x.Client != "" {
		fmt.Fprintf(w, ", client %q", x.Client)
	}
	fmt.Fprintln(w)
	rows := [][]string{{"", "LEVEL", "RULE", "ROUTE", "BY", "PRIORITY", "OUTCOME"}}
	for _, r := range x.Rules {
		mark := ""
		if r.Applies {
			mark = "*"
		}
		rows = append(rows, []string{mark, r.Level, r.Name, r.RoutePattern, strings.Join(r.By, "+"), strconv.Itoa(int(r.Priority)), r.Outcome})
	}
	table(w, rows)
}
