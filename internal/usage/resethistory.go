package usage

import (
	"fmt"
	"strings"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer/privacy"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/status/history"
)

// maxResetLines is how many limits of one reset the history names.
const maxResetLines = 20

// noteReset puts a reset into the history, if it came through the admin API. Programs may reset a client after each
// login, and would push the operators' resets out.
func (v *View) noteReset(author string, targets *resetTargets) {
	reset := history.Item{Change: status.Change{By: author}, Kind: history.Reset}
	if reset.By == "" || v.cfg.Cluster == nil {
		return
	}
	var limits, customers []string
	cleared := clearedRows(targets.active)
	putDryRunsLast(cleared)
	for _, r := range cleared {
		if len(reset.Lines) == maxResetLines {
			reset.Lines = append(reset.Lines, "… and more")
			break
		}
		if targets.hidesKey && v.cfg.Namer == nil {
			r.winner.Counter = r.winner.Counter.Spell(counter.Hidden)
			r.client = counter.HideKey(r.client)
		}
		client, subject := inHistory(&v.cfg.Privacy, &r)
		name := r.winner.WrittenName()
		line := fmt.Sprintf("reset %s of %q", name, client)
		if r.winner.Rule.Shadow {
			line += " (dry run)"
		}
		reset.Lines = append(reset.Lines, line)
		limits = appendNew(limits, history.Name(name))
		switch {
		case subject.Name != "":
			reset.Subjects = appendNew(reset.Subjects, subject)
			customers = appendNew(customers, history.Customer(subject))
		case client != "":
			customers = appendNew(customers, history.Name(client))
		}
	}
	if len(reset.Lines) > 0 {
		reset.Action = resetAction(limits, customers)
		v.cfg.Cluster.NoteReset(reset)
	}
}

// resetAction returns a text such as "reset the limit monthly of the key alice".
func resetAction(limits, customers []string) string {
	action := "reset the limit " + limits[0]
	if len(limits) > 1 {
		action = "reset the limits " + strings.Join(limits, ", ")
	}
	if len(customers) == 0 {
		return action
	}
	return action + " of " + strings.Join(customers, " and ")
}

// inHistory is like [privacy.Policy.ListedAs], for the history, which is written to disk. With hashed names, a counter still
// has the plain key if the caller did not mark it as a secret, so only the customer is named, and a key is hashed.
func inHistory(p *privacy.Policy, r *row) (text string, subject status.Subject) {
	text, subject = p.ListedAs(r.winner.Counter)
	if r.client != "" {
		text, subject = p.ListedClient(r.client)
	}
	if p.Names != rules.HashedNames || text == "" {
		return text, subject
	}
	hide := func(value string) string {
		if strings.HasPrefix(value, rules.HashedPrefix) && !strings.Contains(value, ", ") {
			return value
		}
		return p.Show(value)
	}
	switch {
	case subject.Name == "":
		return hide(text), subject
	case subject.Kind == status.KeySubject:
		subject.Name = hide(subject.Name)
	}
	return subject.Name, subject
}
