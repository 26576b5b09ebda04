package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	adminapi "github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/admin/apiclient"
)

// memberList is the response to GET /v1/members.
type memberList struct {
	Members []adminapi.Member `json:"members"`
}

func (c *command) members() *cobra.Command {
	return c.withAdminFlags(&cobra.Command{
		Use:   "members",
		Short: "List the members of the cluster",
		Long: `List the members of the cluster, as one node sees them.

RULES is the version of a node's rules, which grows with each change. RULE-FILE is a
checksum of the rules that the node started with, so identical files have the same value.

While you rotate the cluster secret, the output lists each secret by its ID, a short hash
of the secret. A node logs the same ID when it switches to that secret. Remove the old
secret once all members accept the new secret.

The last line counts the node's ring partitions. The node is taking over the "incoming"
partitions and handing off the "outgoing" partitions. Partitions "without a replica" would
be lost if the node crashed. For details, use GET /v1/ring on the admin port.`,
		Example: "  ringlimit members --admin http://127.0.0.1:7714",
		Args:    exactArgs(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			node, err := c.admin.client()
			if err != nil {
				return err
			}
			var list memberList
			body, err := node.Get(cmd.Context(), "/v1/members", &list)
			if err != nil {
				return err
			}
			return c.out.show(body, func(w io.Writer) {
				list.text(w)
				list.secrets(w)
				fmt.Fprintln(w)
				printRing(cmd.Context(), w, node)
			})
		},
	})
}

// unsaid stands for a value that a node has not reported. It keeps the columns in place for scripts.
const unsaid = "-"

func (l *memberList) text(w io.Writer) {
	rows := [][]string{{"ID", "STATE", "OWNER", "HTTP", "PEER", "GOSSIP", "RULES", "VERSION", "RULE-FILE", "ZONE"}}
	for _, m := range l.Members {
		rows = append(rows, []string{m.ID, m.State, strconv.FormatBool(m.Owner), m.Addr, m.Peer, m.Gossip, strconv.FormatUint(m.RulesVersion, 10),
			cmp.Or(m.Version, unsaid), cmp.Or(m.RulesFile, unsaid), tableCell(m.Zone)})
	}
	if !slices.ContainsFunc(l.Members, func(m adminapi.Member) bool { return m.Zone != "" }) {
		dropColumns(rows, "ZONE")
	}
	table(w, rows)
}

// secrets prints how many members accept each secret, the latest first, while there are several.
func (l *memberList) secrets(w io.Writer) {
	var known []string
	most := func(a, b adminapi.Member) int { return cmp.Compare(len(b.Secrets), len(a.Secrets)) }
	for _, m := range slices.SortedStableFunc(slices.Values(l.Members), most) { // a member with several secrets knows their order
		for _, id := range m.Secrets {
			if !slices.Contains(known, id) {
				known = append(known, id)
			}
		}
	}
	if len(known) < 2 {
		return
	}
	fmt.Fprintln(w)
	for _, id := range known {
		var lacking []string
		for _, m := range l.Members {
			if len(m.Secrets) == 0 {
				lacking = append(lacking, m.ID+" (not reported)")
			} else if !slices.Contains(m.Secrets, id) {
				lacking = append(lacking, m.ID)
			}
		}
		fmt.Fprintf(w, "secret %s: accepted by %d of %d", id, len(l.Members)-len(lacking), len(l.Members))
		if len(lacking) > 0 {
			fmt.Fprintf(w, ", not by %s", strings.Join(lacking, ", "))
		}
		fmt.Fprintln(w)
	}
}

// printRing prints one line that says whether counters are moving to or from the node. If the
// node has no ring yet, the command still succeeds.
func printRing(ctx context.Context, w io.Writer, node *apiclient.Client) {
	var r adminapi.Ring
	if _, err := node.Get(ctx, "/v1/ring", &r); err != nil {
		fmt.Fprintln(w, "no ring:", err)
		return
	}
	total := 0
	for _, n := range r.Phases {
		total += n
	}
	fmt.Fprintf(w, "ring %s of %s: %s holds %d of %s, %d incoming, %d outgoing, %d without a replica\n",
		r.Fingerprint, plural(len(r.Members), "node"), r.Node, r.Phases["holding"], plural(total, "partition"), r.Incoming, r.Outgoing, r.Unguarded)
}
