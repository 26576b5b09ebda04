package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/consequence"
	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/limit"
)

// BanPreviewPath answers a [BanRequest] with a [BanPreview]. It changes nothing, but takes a POST, because a key in a
// URL would end up in access logs.
const BanPreviewPath = "/v1/preview/blocked"

// The actions of a [BanRequest].
const (
	BlockAction   = "block"
	UnblockAction = "unblock"
)

// BanRequest is a change of one entry of blocked.
type BanRequest struct {
	Action string `json:"action"`
	Entry  string `json:"entry"`
	Until  string `json:"until,omitempty"` // as in the body of a PUT
}

// BanPreview describes a change in sentences for people.
type BanPreview struct {
	Possible bool     `json:"possible"` // false if there is no ban that a DELETE would end
	Effects  []string `json:"effects"`
	Warnings []string `json:"warnings"`
	Bans     []Ban    `json:"bans"` // now, including those of a network or account that covers the entry
}

func (s *server) previewBan(w http.ResponseWriter, r *http.Request) error {
	body, err := readBody(w, r, maxBody)
	if err != nil {
		return err
	}
	var asked BanRequest
	if err := decodeJSON(body, &asked, `{"action":"block","entry":"client=alice"}; it may also have until`); err != nil {
		return err
	}
	if asked.Action != BlockAction && asked.Action != UnblockAction {
		return &limit.InputError{Field: "action", Problem: "must be block or unblock"}
	}
	return s.answer(w, func(n *node.Node) (any, error) {
		preview, err := previewBan(n, asked, time.Now())
		if err != nil {
			return nil, s.Editor.problemOf(n, blockedName(asked.Entry), err)
		}
		return preview, nil
	})
}

func previewBan(n *node.Node, asked BanRequest, now time.Time) (BanPreview, error) {
	body, _ := json.Marshal(map[string]string{"until": asked.Until}) // strings only
	name := blockedName(asked.Entry)
	entry, err := n.Rules().Lists().Place(name, body)
	if err != nil {
		return BanPreview{}, err
	}
	typed, _ := new(rules.Set).Lists().Place(name, body) // the same entry, but with the key in place of its hash
	p := &banPreview{node: n, entry: entry, key: typed.Client, now: now}
	reach := reachOf(n, entry)
	p.Bans = bansAround(n, entry, p.key, reach, now)
	dryRun := live.Precondition{DryRun: true}
	if asked.Action == BlockAction {
		_, err = n.PutListEntry(name, body, dryRun)
		p.describeBlock()
		p.Warnings = append(p.Warnings, reach.sentences()...)
		return p.BanPreview, err
	}
	_, err = n.DeleteListEntry(name, dryRun)
	if errors.Is(err, live.ErrNotFound) {
		p.say("Nothing will change, because there is no ban of %s that was made by hand.", p.subject())
		p.describeOthers(p.Bans, "Requests are denied by %s.")
		return p.BanPreview, nil
	}
	p.describeUnblock()
	return p.BanPreview, err
}

// banPreview collects the sentences about a change of one entry.
type banPreview struct {
	BanPreview
	node  *node.Node
	entry rules.ListEntry // as it is stored
	key   string          // the entry's client as the caller named it
	now   time.Time
}

func (p *banPreview) say(format string, args ...any) {
	p.Effects = append(p.Effects, fmt.Sprintf(format, args...))
}

func (p *banPreview) subject() string {
	switch p.entry.Name() {
	case rules.ListEntry{IP: p.entry.IP}.Name():
		return address.NetworkText(p.node.Rules().Lists().NetworkOfBan(p.entry.IP))
	case rules.ListEntry{Client: p.entry.Client}.Name():
		return fmt.Sprintf("the client %q", p.key)
	case rules.ListEntry{Account: p.entry.Account}.Name():
		return fmt.Sprintf("the account %q", p.entry.Account)
	}
	return fmt.Sprintf("the entry %q", p.entry.Name())
}

// split returns the entry's own bans from one source, and all other bans.
func (p *banPreview) split(source lists.BanSource) (own, others []Ban) {
	for _, ban := range p.Bans {
		if ban.Source == source && ban.Entry == p.entry.Name() {
			own = append(own, ban)
		} else {
			others = append(others, ban)
		}
	}
	return own, others
}

func (p *banPreview) describeBlock() {
	p.Possible = true
	p.say("All requests from %s will be denied until %s.", p.subject(), endOr(p.entry.Until, "it is unbanned"))
	replaced, others := p.split(lists.ManualBan)
	p.describeOthers(replaced, "This replaces %s.")
	p.describeOthers(others, "Requests are also denied by %s.")

	before := p.node.Rules()
	name, body := p.entry.Entity(rules.BlockedEntity)
	after, _ := before.WithLenient(map[rules.EntityName][]byte{name: body})
	p.Warnings = consequence.Of(before, after, p.now).Warnings
	if p.entry.Name() == (rules.ListEntry{IP: p.entry.IP}).Name() {
		p.Warnings = append(p.Warnings, lockoutWarnings(before, []string{p.entry.IP}, p.now)...)
	}
}

func (p *banPreview) describeUnblock() {
	p.Possible = true
	ended, others := p.split(lists.ManualBan)
	if len(ended) > 0 {
		p.describeOthers(ended, "This ends %s.")
	} else {
		ended, others = p.split(lists.RuleFileBan)
		p.describeOthers(ended, "This lifts %s. Also remove it from the file, or editing it there restores it.")
	}
	p.describeOthers(others, "Requests will still be denied by %s.")
	if len(others) == 0 {
		p.say("Requests from %s will no longer be blocked. Their limits still apply.", p.subject())
	}
}

// describeOthers adds a sentence for each ban.
func (p *banPreview) describeOthers(bans []Ban, sentence string) {
	for _, ban := range bans {
		text := "the manual ban"
		switch ban.Source {
		case lists.ListBan:
			text = fmt.Sprintf("the ban from the published list %q", ban.Reason)
		case lists.RuleFileBan:
			text = "the ban from the rule file"
		}
		if ban.Entry != p.entry.Name() {
			text += " on " + ban.Entry
		}
		p.say(sentence, text+", which lasts until "+endOr(ban.Until, "it is removed"))
	}
}

func endOr(until time.Time, never string) string {
	if until.IsZero() {
		return never
	}
	return until.UTC().Format(time.RFC3339)
}
