package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/internal/plan"
	"github.com/ringlimit/ringlimit/internal/plan/report"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/upgrade"
)

// planFlags are those of the command plan.
type planFlags struct {
	log            logFlags
	spare          string
	rules, against string
	proposal       string
	report         string
	clients        []string
	routes         int

	madeUpKeys, ignorePathCase, realNames, staticRoutes bool
}

const planHelp = `Replay access logs against rules, or propose limits from the logs. No cluster is needed.

LOG is an access log from a web server, proxy, CDN or cloud load balancer, as text, JSON or
CSV. It can be compressed, and can come from kubectl, Docker or syslog. Use - for stdin.
Logs can be in any order.

Without --rules, the command proposes limits that would have affected only the
busiest clients, and replays the logs against that proposal.

FIELD is the name of a log field, a header such as X-API-Key, or a query parameter such as
arg_key.`

func (c *command) plan() *cobra.Command {
	var p planFlags
	cmd := &cobra.Command{
		Use:     "plan LOG...",
		Short:   "Test limits against access logs, or propose limits",
		Long:    planHelp,
		Example: "  ringlimit plan /var/log/nginx/access.log* --proposal rules.yaml --report plan.html\n  ringlimit plan access.log --client X-API-Key --rules new.yaml --against rules.yaml --for cust_42",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.runPlan(cmd.Context(), &p, args) },
	}
	f := cmd.Flags()
	f.StringVar(&p.rules, "rules", "", "rule `file` to replay (default: the proposed rules)")
	f.StringVar(&p.against, "against", "", "current rules to compare with: a rule `file`, or a node's admin URL such as http://127.0.0.1:7704")
	f.StringArrayVar(&p.clients, "for", nil, "show details for the `client` with this key or IP address (repeatable)")
	f.StringVar(&p.spare, "spare", "99.9%", "`percentage` of clients that should stay within each proposed limit")
	f.IntVar(&p.routes, "routes", 8, "maximum number of routes per tier that get their own proposed rules")
	f.StringVar(&p.proposal, "proposal", "", "write the proposed rules to this `file`")
	f.StringVar(&p.report, "report", "", "write an HTML report to this `file`")
	f.BoolVar(&p.realNames, "real-names", false, "show real keys and IP addresses in the report instead of pseudonyms")
	f.BoolVar(&p.staticRoutes, "static-routes", false, "also propose route rules for static assets, such as images and scripts")
	p.log.bind(f)
	f.BoolVar(&p.madeUpKeys, "made-up-keys", false, "simulate the per-IP backstop: together, all keys from one IP address can use ten times the per-client limit")
	f.BoolVar(&p.ignorePathCase, "ignore-path-case", false, "match paths case-insensitively, like the ignore_path_case setting")
	f.StringVar(&c.admin.tokenFile, "admin-token-file", "", "`file` with the admin token, if --against is a URL")
	c.admin.tls.bind(f)
	return cmd
}

func (c *command) runPlan(ctx context.Context, p *planFlags, logs []string) error {
	wish, err := p.read(logs)
	if err != nil {
		return err
	}
	q, err := c.question(ctx, p)
	if err != nil {
		return err
	}
	bar := newProgress(c.stderr)
	defer bar.clear()
	files, err := openLogs(logs, bar)
	if err != nil {
		return err
	}
	traffic, err := plan.Load(ctx, files, p.log.Options, bar.show)
	if err != nil {
		return err
	}
	defer traffic.Close()
	page := report.Page{Title: "What " + filepath.Base(p.rules) + " would have done"}
	if q.Rules == nil || p.proposal != "" {
		if page.Proposal, err = traffic.Propose(ctx, wish); err != nil {
			return err
		}
	}
	if q.Rules == nil {
		page.Title = "What the proposed limits would have done"
		if q.Rules, err = rules.ParseToStore("the proposal", []byte(page.Proposal), upgrade.Measure); err != nil {
			return err
		}
	}
	for _, set := range []**rules.Set{&q.Rules, &q.Against} {
		if *set != nil && p.ignorePathCase {
			*set = (*set).IgnoringPathCase()
		}
	}
	if page.Result, err = traffic.Replay(ctx, q); err != nil {
		return err
	}
	page.Warnings = traffic.Warnings
	page.Notes = append(planNotes(p, page.Result, q.Rules), page.Warnings...)
	names, err := p.writeReport(page, func(text string) (map[string]string, error) { return traffic.KeysIn(ctx, text, q) })
	if err != nil {
		return err
	}
	bar.clear()
	return c.showPlan(p, page, names)
}

// read checks what it can before any log is read, which may take minutes.
func (p *planFlags) read(logs []string) (wish plan.Wish, err error) {
	if len(logs) == 0 {
		return wish, errors.New("missing LOG; name one or more access logs, or - for stdin")
	}
	if err := p.log.read(); err != nil {
		return wish, err
	}
	wish.StaticRoutes = p.staticRoutes
	if wish.Routes, wish.IgnorePathCase = p.routes, p.ignorePathCase; p.routes < 0 || p.routes > 100 {
		return wish, fmt.Errorf("--routes: is %d; want 0 to 100", p.routes)
	}
	if wish.Spare, err = parseShare(p.spare); err != nil {
		return wish, fmt.Errorf("--spare: %w", err)
	}
	if p.report != "" && filepath.Clean(p.report) == filepath.Clean(p.proposal) {
		return wish, errors.New("--report and --proposal name the same file")
	}
	return wish, errors.Join(checkOutput("--proposal", p.proposal, nil), checkOutput("--report", p.report, report.IsPage))
}

// parseShare reads 99.9%, 99,9 or 0.999.
func parseShare(text string) (float64, error) {
	digits, percent := strings.CutSuffix(strings.TrimSpace(text), "%")
	share, err := strconv.ParseFloat(strings.Replace(strings.TrimSpace(digits), ",", ".", 1), 64)
	if percent || share > 1 {
		share /= 100
	}
	if err != nil || !(share >= 0.5 && share <= 1) {
		return 0, fmt.Errorf("is %q; want the share of clients that are never denied, from 50%% to 100%%, like 99.9%%", text)
	}
	return share, nil
}

// checkOutput refuses a file that cannot be written, or has something that would be lost: a log whose name has slipped
// behind the flag, or rules that were edited by hand. replaceable tells an exception by the file's beginning.
func checkOutput(flag, name string, replaceable func(io.Reader) bool) error {
	if name == "" {
		return nil
	}
	if folder, err := os.Stat(filepath.Dir(name)); err != nil || !folder.IsDir() {
		return fmt.Errorf("%s: directory %s does not exist", flag, filepath.Dir(name))
	}
	if info, err := os.Stat(name); err != nil || info.Size() == 0 && !info.IsDir() {
		return nil
	}
	if file, err := os.Open(name); err == nil {
		defer file.Close()
		if replaceable != nil && replaceable(file) {
			return nil
		}
	}
	return fmt.Errorf("%s: %s exists; remove it, or name another file", flag, name)
}

func (c *command) question(ctx context.Context, p *planFlags) (q plan.Question, err error) {
	q = plan.Question{MadeUpKeys: p.madeUpKeys, Study: p.report != ""}
	for _, client := range p.clients {
		q.Clients = append(q.Clients, plan.KeyOf(client))
	}
	if p.rules != "" {
		if q.Rules, err = readRules(p.rules); err != nil {
			return q, err
		}
	}
	if strings.Contains(p.against, "://") {
		c.admin.address, c.admin.env = p.against, c.env
		node, err := c.admin.client()
		if err != nil {
			return q, err
		}
		q.Against, err = node.Rules(ctx)
		return q, err
	}
	if p.against != "" {
		q.Against, err = readRules(p.against)
	}
	return q, err
}

// writeReport writes the report, if the user asked for it. It returns the pseudonyms in the report, if any.
func (p *planFlags) writeReport(page report.Page, keysIn func(string) (map[string]string, error)) (names report.Names, err error) {
	if p.report == "" {
		return nil, nil
	}
	if !p.realNames {
		names = report.Pseudonyms()
		if page, err = report.Redact(page, names, keysIn); err != nil {
			return nil, err
		}
	}
	var b bytes.Buffer
	if err := report.Write(&b, page); err != nil {
		return nil, err
	}
	return names, os.WriteFile(p.report, b.Bytes(), 0o644)
}

func (c *command) showPlan(p *planFlags, page report.Page, names report.Names) error {
	if p.proposal != "" {
		if err := os.WriteFile(p.proposal, []byte(page.Proposal), 0o644); err != nil {
			return err
		}
	}
	return c.out.print(page, func(w io.Writer) { planText{w, page.Result, names}.write(p, &page) })
}
