package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/internal/admin/apiclient"
	"github.com/ringlimit/ringlimit/internal/files/textfile"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/rulebook"
	"github.com/ringlimit/ringlimit/internal/upgrade"
)

func (c *command) putRules() *cobra.Command {
	var of target
	var change changeFlags
	var all bool
	cmd := c.withAdminFlags(&cobra.Command{
		Use:   "put {TIER | --client ID | --account NAME | --domain NAME | --all} FILE",
		Short: "Change the rules of a tier, client or domain, or restore a backup",
		Long: `Change the rules of a tier, client or Envoy domain in the whole cluster.

FILE can be a rule file (YAML or JSON) that defines the tier or client. It can also contain
one of the JSON bodies below. Use - for stdin.

  {"rules":[…]}             replaces all rules of a tier
  {"name":…,"limit":…,…}    adds or replaces one rule of a tier
  {"tier":…,"rules":[…]}    replaces a client's entry
  {"tier":…}                replaces an account's entry
  {"descriptors":[…]}       replaces a domain
  {} or {"until":…}         adds or replaces the entry named by --blocked or --exempt

If any part of FILE is invalid, nothing changes. To delete a tier, client entry, domain or
list entry, use "ringlimit rules delete". To change only some fields of a client or account,
use "ringlimit rules set".

With --all, the command uploads everything in a rule file, such as a backup from
"ringlimit rules get". It deletes nothing, shortens no ban, and skips expired entries. If
the node refuses any item, nothing changes.`,
		Example: `  ringlimit rules put free rules.yaml
  ringlimit rules put free rule.json --if-match 5-gateway-1-6d1f0c52b7a94e83
  ringlimit rules put --client cust_42 customer.json
  ringlimit rules put --all backup.json`,
		Args: cobra.MaximumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			onlyFile := len(args) == 1 && !slices.ContainsFunc(targetFlags, cmd.Flags().Changed)
			switch {
			case all && onlyFile:
				return c.restoreRules(cmd, args[0], change.dryRun)
			case all:
				return errors.New("--all: takes one file and nothing else; " + putOneHint)
			case onlyFile: // an empty variable in place of the tier must not overwrite all tiers
				return fmt.Errorf("a tier or a file is missing, because %q is the only argument; %s; to restore a whole rule file, add --all", args[0], putOneHint)
			}
			rest, err := of.take(cmd, args)
			if err != nil {
				return err
			}
			if len(rest) != 1 {
				return fmt.Errorf("%s given; want %s", plural(len(rest), "file"), "ringlimit rules put {TIER | --client ID} FILE")
			}
			ask, err := change.request(cmd, http.MethodPut, &of)
			if err != nil {
				return err
			}
			node, err := c.admin.client()
			if err != nil {
				return err
			}
			file, body, err := c.readBody(rest[0], of.name())
			if err != nil {
				return err
			}
			ask.Body = body
			return c.put(cmd, node, of.name(), file, ask)
		},
	})
	of.bind(cmd)
	cmd.Flags().BoolVar(&all, "all", false, "upload everything in the rule file, such as a backup")
	change.bind(cmd)
	return cmd
}

func (c *command) put(cmd *cobra.Command, node *apiclient.Client, n rules.EntityName, file string, ask apiclient.Request) error {
	err := c.change(cmd.Context(), node, n, ask, func(result state) error {
		verb := "changed"
		if *result.Created {
			verb = "created"
		}
		return c.out.print(result, func(w io.Writer) { fmt.Fprintf(w, "%s %s, etag %s\n", verb, n, result.ETag) })
	})
	if refused, ok := errors.AsType[*apiclient.Error](err); ok && len(refused.Errors) > 0 {
		return errors.New(strings.Join(refused.Lines(file+":"), "\n"))
	}
	return err
}

// maxPutBytes is more than a node accepts for any tier, client or domain.
const maxPutBytes = 16 << 20

// readBody returns the body to put: the part of a rule file, or the file itself if it is a
// body. name is the file's name for messages.
func (c *command) readBody(file string, n rules.EntityName) (name string, body []byte, err error) {
	file, data, err := readText(file)
	if err != nil {
		return file, nil, err
	}
	if body, ok := bodyIn(data); ok {
		if len(body) > maxPutBytes {
			return file, nil, fmt.Errorf("%s: is larger than %d bytes", file, maxPutBytes)
		}
		return file, body, nil // the node checks it
	}
	set, err := rules.ParseToStore(file, data, upgrade.Measure)
	if n.Kind.IsCustomer() && lacksTiers(err) { // the other problems would only mislead
		return file, nil, fmt.Errorf(`%s: is neither a complete rule file nor JSON for one %s; write the entry in JSON, like {"tier": "pro", "billing_day": 17}`, file, n.Kind)
	}
	if err == nil {
		err = set.Check(n)
	}
	if err != nil {
		return file, nil, err
	}
	for _, warning := range set.SyntaxWarnings() {
		fmt.Fprintln(c.stderr, "warning:", warning)
	}
	if n.Kind.IsList() {
		n, _ = set.Lists().Find(n) // target.take has checked the name
	}
	if _, ok := set.Entity(n); !ok {
		return file, nil, fmt.Errorf("%s: has no %s %q", file, n.Kind, n.Name)
	}
	return file, rulebook.RequestBody(set, n), nil
}

// lacksTiers reports whether an error of rules.Parse says that the file has no tiers.
func lacksTiers(err error) bool {
	invalid, ok := errors.AsType[*rules.Error](err)
	return ok && slices.ContainsFunc(invalid.Problems, func(p rules.Problem) bool {
		return p.Field == "tiers" && strings.HasPrefix(p.Text, "is missing")
	})
}

// bodyIn returns the body that a file holds: all of its JSON, or what "rules get --output json"
// has wrapped. ok is false for a rule file.
func bodyIn(data []byte) (body []byte, ok bool) {
	var fields struct {
		Tiers, Clients, Domains   present
		Accounts, Blocked, Exempt present
		Entity, ETag              present
	}
	if json.Unmarshal(data, &fields) != nil {
		return nil, false
	}
	var wrapped state
	if fields.Entity && fields.ETag && json.Unmarshal(data, &wrapped) == nil {
		return wrapped.Body, true
	}
	return data, !bool(fields.Tiers || fields.Clients || fields.Accounts || fields.Domains || fields.Blocked || fields.Exempt || fields.ETag)
}

// present records that a JSON field is there, without keeping its value.
type present bool

func (p *present) UnmarshalJSON([]byte) error {
	*p = true
	return nil
}

// readText reads a file or stdin as UTF-8. name is the file's name for messages.
func readText(file string) (name string, text []byte, err error) {
	data, err := readInput(file)
	if file == "-" {
		file = "stdin"
	}
	if err != nil {
		return file, nil, err
	}
	text, err = textfile.Decode(data)
	if err != nil {
		return file, nil, fmt.Errorf("%s: %w", file, err)
	}
	return file, text, nil
}

func readInput(file string) ([]byte, error) {
	if file == "-" {
		return textfile.ReadAll(os.Stdin, "stdin", rules.MaxSourceBytes)
	}
	return textfile.ReadFile(file, rules.MaxSourceBytes)
}
