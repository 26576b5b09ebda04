package admin

import (
	"encoding/json"
	"time"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/front/adminfront"
	"github.com/ringlimit/ringlimit/internal/rules/consequence"
	"github.com/ringlimit/ringlimit/rules"
	"github.com/ringlimit/ringlimit/status"
)

// ListRaises implements adminfront.RaiseLister.
func (e *Editor) ListRaises() ([]status.Raise, error) {
	n, err := e.get()
	if err != nil {
		return nil, err
	}
	return n.Raises(), nil
}

func raiseDocument(n *ringlimit.Node, name string) (adminfront.Document, bool) {
	r, exists := n.Raise(name)
	stored := rules.Raise{
		Client: r.Client, Account: r.Account, IP: r.IP, Rule: r.Rule,
		Limit: r.Limit, Burst: r.Burst, Until: r.Until, Reason: r.Reason, Author: r.Author,
	}
	_, body := stored.Entity()
	return adminfront.Document{Body: body, ETag: r.ETag, Name: r.Entry}, exists
}

// consequencesOfRaise describes a write of a raise.
func consequencesOfRaise(set *rules.Set, written ringlimit.Written) (effects, warnings []string) {
	report := consequence.OfRaise(set, raiseIn(written.Was), raiseIn(written.Is), time.Now())
	return report.Effects, report.Warnings
}

// raiseIn returns nil for the body of a raise that does not exist.
func raiseIn(body []byte) *rules.Raise {
	r := new(rules.Raise)
	if json.Unmarshal(body, r) != nil {
		return nil
	}
	return r
}
