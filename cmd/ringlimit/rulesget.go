package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	adminapi "github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/admin/apiclient"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// target is the tier, client, account, domain or list entry that a command is about.
type target struct{ tier, client, account, domain, blocked, exempt string }

// targetFlags select something other than a tier.
var targetFlags = []string{"client", "account", "domain", "blocked", "exempt"}

func (t *target) bind(cmd *cobra.Command) {
	cmd.Flags().StringVar(&t.client, "client", "", "select this client's entry instead of a tier")
	cmd.Flags().StringVar(&t.account, "account", "", "select this account's entry instead of a tier")
	cmd.Flags().StringVar(&t.domain, "domain", "", "select this Envoy domain instead of a tier")
	cmd.Flags().StringVar(&t.blocked, "blocked", "", "select an entry in the \"blocked\" list, such as ip=192.0.2.0/24")
	cmd.Flags().StringVar(&t.exempt, "exempt", "", "select an entry in the \"exempt\" list, such as 'ip=10.0.0.0/8&route=GET /status'")
	cmd.MarkFlagsMutuallyExclusive(targetFlags...)
}

// take returns the arguments after the tier. If one of targetFlags was given, there is no tier.
func (t *target) take(cmd *cobra.Command, args []string) (rest []string, err error) {
	if cmd.Flags().Changed("client") {
		if t.client == "" {
			return nil, errors.New("--client: is empty; give the client's key")
		}
		return args, validText(map[string]string{"--client": t.client})
	}
	for _, kind := range []string{"account", "domain"} {
		if cmd.Flags().Changed(kind) {
			_, err := schema.ParseEntityName(kind + "/" + cmd.Flag(kind).Value.String())
			return args, err
		}
	}
	if cmd.Flags().Changed("blocked") || cmd.Flags().Changed("exempt") {
		if t.blocked == "" && t.exempt == "" {
			return nil, errors.New("the entry's name is empty; give a name such as ip=192.0.2.0/24")
		}
		_, err := new(rules.Set).Lists().Find(t.name())
		return args, err
	}
	if len(args) == 0 {
		return nil, errors.New("missing TIER or --client")
	}
	t.tier = args[0]
	return args[1:], validText(map[string]string{"TIER": t.tier})
}

func (t *target) name() rules.EntityName {
	switch {
	case t.blocked != "":
		return rules.EntityName{Kind: rules.BlockedEntity, Name: t.blocked}
	case t.exempt != "":
		return rules.EntityName{Kind: rules.ExemptEntity, Name: t.exempt}
	case t.domain != "":
		return rules.EntityName{Kind: rules.DomainEntity, Name: t.domain}
	case t.account != "":
		return rules.EntityName{Kind: rules.AccountEntity, Name: t.account}
	case t.client != "":
		return rules.EntityName{Kind: rules.ClientEntity, Name: t.client}
	}
	return rules.EntityName{Kind: rules.TierEntity, Name: t.tier}
}

// state is the result of `rules get` and `rules put` with --output json.
type state struct {
	Entity  string          `json:"entity,omitempty"`
	ETag    string          `json:"etag"`
	Created *bool           `json:"created,omitempty"`
	Body    json.RawMessage `json:"body"`

	Warnings []string `json:"warnings,omitempty"`

	adminapi.Confirmation
}

func (c *command) getRules() *cobra.Command {
	var of target
	cmd := c.withAdminFlags(&cobra.Command{
		Use:   "get [TIER | --client ID | --account NAME | --domain NAME]",
		Short: "Print the active rules",
		Long: `Print the active rules as JSON, with one rule per line.

Without arguments, the output is a complete rule file. If you select one tier, client or
Envoy domain, the output is valid input for "ringlimit rules put". The version of the rules
(their ETag) is printed to stderr, for use with "rules put --if-match".`,
		Example: `  ringlimit rules get > rules.json
  ringlimit rules get free`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			node, err := c.admin.client()
			if err != nil {
				return err
			}
			if len(args) == 0 && !slices.ContainsFunc(targetFlags, cmd.Flags().Changed) {
				return c.showRules(cmd, node, "/v1/limits", "", &limits{})
			}
			if rest, err := of.take(cmd, args); err != nil || len(rest) > 0 {
				return errors.Join(err, of.tooMany(rest))
			}
			n := of.name()
			if n.Kind.IsList() || n.Kind == rules.AccountEntity {
				return c.showRules(cmd, node, adminapi.EntityPath(n), n.String(), &oneLineEntry{})
			}
			return c.showRules(cmd, node, adminapi.EntityPath(n), n.String(), &entry{})
		},
	})
	of.bind(cmd)
	return cmd
}

func (t *target) tooMany(rest []string) error {
	if len(rest) == 0 {
		return nil
	}
	return fmt.Errorf("cannot use TIER together with --%s", t.name().Kind)
}

// showRules prints the response for a path, in text by v, into which it is decoded.
func (c *command) showRules(cmd *cobra.Command, node *apiclient.Client, path, entity string, v interface{ text(io.Writer) }) error {
	a, err := node.Send(cmd.Context(), apiclient.Request{Method: "GET", Path: path})
	if err != nil {
		return err
	}
	if err := node.Decode(a.Body, v); err != nil {
		return err
	}
	if c.out.format == textFormat {
		fmt.Fprintln(c.stderr, "etag:", a.ETag)
	}
	return c.out.print(state{Entity: entity, ETag: a.ETag, Body: a.Body}, v.text)
}

// limits is the response to GET /v1/limits.
type limits struct {
	Tiers    map[string]entry           `json:"tiers"`
	Accounts map[string]json.RawMessage `json:"accounts"`
	Clients  map[string]entry           `json:"clients"`
	Domains  map[string]entry           `json:"domains"`
	Regions  json.RawMessage            `json:"regions"`
	Blocked  []json.RawMessage          `json:"blocked"`
	Exempt   []json.RawMessage          `json:"exempt"`
}

// oneLineEntry is an account, or an entry of blocked or exempt, as the node has sent it.
type oneLineEntry struct{ json.RawMessage }

func (e oneLineEntry) text(w io.Writer) { fmt.Fprintf(w, "%s\n", e.RawMessage) }

// entry is a tier, a client or an Envoy domain.
type entry struct {
	Tier        string            `json:"tier"`
	Rules       []json.RawMessage `json:"rules"`
	Descriptors []json.RawMessage `json:"descriptors"` // of a domain; else nil

	others map[string]json.RawMessage // all other fields, such as overrides
}

// UnmarshalJSON keeps every field, even a field of a later version, because the output serves as a backup.
func (e *entry) UnmarshalJSON(data []byte) error {
	type namedFields entry // lacks this method
	if err := json.Unmarshal(data, (*namedFields)(e)); err != nil {
		return err
	}
	if err := json.Unmarshal(data, &e.others); err != nil {
		return err
	}
	delete(e.others, "tier")
	delete(e.others, "rules")
	delete(e.others, "descriptors")
	return nil
}

// text prints a rule file with each rule on its own line, so that a diff of two files shows
// which rules differ.
func (l limits) text(w io.Writer) {
	var b bytes.Buffer
	separator := "{"
	section := func(name string, entries map[string]entry, write func(entry)) {
		b.WriteString(separator + quoted(name) + ": {")
		writeEntries(&b, entries, write)
		b.WriteString("}")
		separator = ",\n"
	}
	if len(l.Tiers) > 0 || len(l.Domains) == 0 {
		section("tiers", l.Tiers, func(e entry) { writeRules(&b, e.Rules) })
	}
	if len(l.Clients) > 0 || len(l.Tiers)+len(l.Domains) == 0 { // an empty tiers alone is refused as a mistake
		section("clients", l.Clients, func(e entry) { e.write(&b) })
	}
	if len(l.Accounts) > 0 {
		b.WriteString(separator + `"accounts": {`)
		writeEntries(&b, l.Accounts, func(body json.RawMessage) { b.Write(body) })
		b.WriteString("}")
		separator = ",\n"
	}
	if len(l.Domains) > 0 {
		section("domains", l.Domains, func(e entry) { e.write(&b) })
	}
	if l.Regions != nil {
		b.WriteString(separator + `"regions": ` + string(l.Regions))
	}
	list := func(name string, entries []json.RawMessage) {
		if len(entries) > 0 {
			b.WriteString(separator + quoted(name) + ": ")
			writeRules(&b, entries)
		}
	}
	list("blocked", l.Blocked)
	list("exempt", l.Exempt)
	b.WriteString("}\n")
	_, _ = b.WriteTo(w) // if w fails, there is no other way to report it
}

// text prints a body as `rules put` accepts it.
func (e entry) text(w io.Writer) {
	var b bytes.Buffer
	e.write(&b)
	b.WriteString("\n")
	_, _ = b.WriteTo(w)
}

func (e entry) write(b *bytes.Buffer) {
	b.WriteString("{")
	if e.Tier != "" {
		b.WriteString(`"tier": ` + quoted(e.Tier) + `, `)
	}
	for _, field := range slices.Sorted(maps.Keys(e.others)) {
		fmt.Fprintf(b, "%s: %s, ", quoted(field), e.others[field])
	}
	if e.Descriptors != nil {
		b.WriteString(`"descriptors": `)
		writeRules(b, e.Descriptors)
	} else {
		b.WriteString(`"rules": `)
		writeRules(b, e.Rules)
	}
	b.WriteString("}")
}

func writeEntries[E any](b *bytes.Buffer, entries map[string]E, write func(E)) {
	separator := "\n  "
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		b.WriteString(separator + quoted(name) + ": ")
		write(entries[name])
		separator = ",\n  "
	}
}

// quoted returns s as a JSON string.
func quoted(s string) string {
	var b strings.Builder
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false) // escapes would make a key up to six times as long
	_ = enc.Encode(s)        // cannot fail
	return strings.TrimSuffix(b.String(), "\n")
}

func writeRules(b *bytes.Buffer, rules []json.RawMessage) {
	b.WriteString("[")
	separator := "\n    "
	for _, r := range rules {
		b.WriteString(separator)
		b.Write(r)
		separator = ",\n    "
	}
	b.WriteString("]")
}
