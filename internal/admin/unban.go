package admin

import (
	"net/http"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
)

// A POST to UnbanPath has an [UnbanRequest], and gets an [Unbanned].
const UnbanPath = "/v1/unban"

// UnbanRequest asks to end the ban of one entry of blocked, as a DELETE of that entry does.
type UnbanRequest struct {
	Entry string `json:"entry"` // such as "ip=192.0.2.7"
	// RuleFile also lifts the rule file's ban, which would otherwise outlast one that was made by hand.
	RuleFile bool `json:"rule_file,omitzero"`
	// Reason, if not empty, leaves a ban alone that was made by hand for another reason.
	Reason string `json:"reason,omitempty"`
	// Visitor takes an address for the visitor behind it, who may be counted and banned by a wider network.
	Visitor bool `json:"visitor,omitzero"`
}

// Unbanned says whether a ban has ended, and which ones remain.
type Unbanned struct {
	Ended bool  `json:"ended"`
	Bans  []Ban `json:"bans"` // those that the entry still has

	// These are only for a Visitor.
	IP             string   `json:"ip,omitempty"`               // that of the visitor's entry, if the asked address has none
	StillBlockedBy []string `json:"still_blocked_by,omitempty"` // the addresses and networks whose bans deny the visitor
}

// An unbanning is one request to UnbanPath.
type unbanning struct {
	*server
	w     http.ResponseWriter
	r     *http.Request
	n     *node.Node
	asked UnbanRequest
}

func (s *server) unban(w http.ResponseWriter, r *http.Request) error {
	const example = `{"entry":"client=alice"}; it may also have rule_file, reason and visitor`
	u := &unbanning{server: s, w: w, r: r}
	if err := readJSON(w, r, &u.asked, example); err != nil {
		return err
	}
	return s.answer(w, func(n *node.Node) (any, error) {
		u.n = n
		result, err := u.endBan(blockedName(u.asked.Entry))
		if err == nil && u.asked.Visitor {
			return u.followVisitor(result)
		}
		return result, err
	})
}

// endBan ends the bans of one entry that the request is about.
func (u *unbanning) endBan(name rules.EntityName) (result Unbanned, err error) {
	p, err := u.authorize(name)
	if err != nil {
		return result, err
	}
	if !u.hasOtherReason(name) {
		result.Ended, err = u.delete(name, p)
	}
	if err == nil && u.asked.RuleFile {
		var lifted bool
		lifted, err = u.liftRuleFile(name, p)
		result.Ended = result.Ended || lifted
	}
	result.Bans = u.remaining(name)
	return result, err
}

// authorize lets only those end the ban of an entry who may delete that entry. It returns the conditions of the request.
func (u *unbanning) authorize(name rules.EntityName) (live.Precondition, error) {
	deletion := u.r.Clone(u.r.Context())
	deletion.Method = http.MethodDelete
	deletion.URL.Path = pathPrefixes[name.Kind] + name.Name
	if err := u.admit(deletion, u.guard.identify(u.r)); err != nil {
		return live.Precondition{}, err
	}
	return u.readPrecondition(u.r)
}

func (u *unbanning) hasOtherReason(name rules.EntityName) bool {
	isOther := func(ban Ban) bool {
		return ban.Source == lists.ManualBan && ban.Reason != strings.TrimSpace(u.asked.Reason)
	}
	return u.asked.Reason != "" && slices.ContainsFunc(bansOf(u.n, name), isOther)
}

// delete reports whether there was a ban to end. If there was none, that is an error only for a caller who has read
// the entry, and so expects a ban.
func (u *unbanning) delete(name rules.EntityName, p live.Precondition) (ended bool, err error) {
	outcome, err := u.Editor.change(u.n, Change{Entity: name, Method: http.MethodDelete, Precondition: p})
	outcome.setHeaders(u.w.Header())
	if err != nil && respond.ProblemOf(err).Status == http.StatusNotFound && p.IfMatch == "" {
		return false, nil
	}
	return err == nil, err
}

// liftRuleFile ends the rule file's ban, if that is what keeps an entry in the list. That takes the entry's tag.
func (u *unbanning) liftRuleFile(name rules.EntityName, p live.Precondition) (ended bool, err error) {
	entry, _ := u.n.Entity(name) // first, so that a later change fails the condition
	bans := bansOf(u.n, name)
	if !HasSource(bans, lists.RuleFileBan) || HasSource(bans, lists.ManualBan) {
		return false, nil
	}
	p.IfMatch = entry.ETag
	return u.delete(name, p)
}

// remaining returns the bans of an entry, with the name under which it is stored.
func (u *unbanning) remaining(name rules.EntityName) []Ban {
	stored, _ := u.n.Rules().Lists().Find(name) // an invalid name has no bans
	return bansOf(u.n, stored)
}
