package admin

import (
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/limit"
)

// problemOf returns the response of the admin API to a change that failed.
func (e *Editor) problemOf(n *node.Node, of rules.EntityName, err error) error {
	bad, isBad := errors.AsType[*rules.Error](err)
	_, isInput := errors.AsType[*limit.InputError](err)
	_, isProblem := errors.AsType[*front.Problem](err)
	switch {
	case isInput, isProblem:
		return err
	case errors.Is(err, live.ErrInUse): // first, because this error also is a *rules.Error
		return inUse(n.Rules(), of.Name)
	case isBad:
		return badRules(bad)
	case errors.Is(err, live.ErrPrecondition):
		return front.NewProblem(http.StatusPreconditionFailed, "", err.Error())
	case errors.Is(err, live.ErrNotFound):
		return notFound(of.Kind)
	case errors.Is(err, live.ErrFull):
		return front.NewProblem(http.StatusInsufficientStorage, "", err.Error())
	case errors.Is(err, live.ErrAbandoned):
		e.log.Warn("a rule change was not made, because its caller had closed the connection", "kind", string(of.Kind))
		return front.NewProblem(http.StatusRequestTimeout, "", "the change was not made, because the connection was closed")
	case errors.Is(err, live.ErrNoRules):
		return front.NewProblem(http.StatusServiceUnavailable, "", "this node has not received the cluster's rules yet; try another node")
	case errors.Is(err, node.ErrLeft):
		return front.NewProblem(http.StatusServiceUnavailable, "", "the node is leaving its cluster; try another node")
	}
	e.log.Error("a rule change could not be saved, so it was not applied", "entity", entityForLog(of, n.Rules().Keys().Logged), "error", err)
	return front.NewProblem(http.StatusInternalServerError, "", "the change could not be saved to disk, so it was not applied; see the node's log")
}

func notFound(kind rules.EntityKind) error {
	problem := "there is no such " + string(kind) + "; /v1/limits lists all rules"
	switch kind {
	case rules.ClientEntity:
		problem = "the client has no override; its tier's rules apply"
	case rules.AccountEntity:
		problem = "the account has no entry; /v1/limits lists all entries"
	case rules.RaiseEntity:
		problem = "there is no such raise; /v1/raises lists all raises"
	case rules.RegionsEntity:
		problem = "the rules list no regions"
	case rules.BlockedEntity, rules.ExemptEntity:
		problem = "there is no such entry; /v1/" + string(kind) + " lists all entries"
	}
	return front.NewProblem(http.StatusNotFound, string(kind), problem)
}

// onlyInRuleFile explains why a repeated deletion does nothing.
const onlyInRuleFile = "the entry is already deleted, and only the rule file's entry remains; " +
	"to lift that one, remove it from the file, or delete it with its ETag in If-Match"

// whyStillListed explains why a deletion has left an entry of blocked or exempt alone.
func whyStillListed(n *node.Node, name rules.EntityName) string {
	for _, ban := range n.Bans(name) {
		if ban.Source == lists.ListBan {
			return fmt.Sprintf("the entry has no manual ban, but the published list %q has it; "+
				"to end that ban, send PATCH /v1/blocked with remove and this reason", ban.Reason)
		}
	}
	return onlyInRuleFile
}

func badRules(bad *rules.Error) error {
	first := bad.Problems[0]
	r := &Refusal{Problem: front.NewProblem(http.StatusBadRequest, first.Field, FieldLine(first.Field, first.Text))}
	for _, p := range bad.Problems {
		r.Errors = append(r.Errors, FieldError{Field: p.Field, Detail: p.Text, Line: p.Line, Column: p.Column})
	}
	return r
}

// FieldLine says what is wrong with a field, or with a whole body.
func FieldLine(field, text string) string {
	if field == "" {
		return text
	}
	return field + ": " + text
}

// maxNamed is how many clients an error lists at most.
const maxNamed = 100

// inUse returns an error with some of the clients and accounts that have the tier.
func inUse(set *rules.Set, tier string) error {
	var members []string
	if n := set.Clients(tier); n > 0 || set.Accounts(tier) == 0 {
		members = append(members, english.Plural(n, "client", ""))
	}
	if n := set.Accounts(tier); n > 0 {
		members = append(members, english.Plural(n, "account", ""))
	}
	problem := front.NewProblem(http.StatusConflict, "tier", strings.Join(members, " and ")+" in this tier; move them to another tier first")
	return &Refusal{Problem: problem, Clients: someOf(set.ClientsOf(tier)), Accounts: someOf(set.AccountsOf(tier))}
}

// someOf returns up to maxNamed of the names, sorted.
func someOf(names iter.Seq[string]) (some []string) {
	for name := range names {
		if len(some) == maxNamed {
			break
		}
		some = append(some, name)
	}
	slices.Sort(some)
	return some
}
