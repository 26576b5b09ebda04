package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/address"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/consequence"
	"github.com/ringlimit/ringlimit/internal/rules/live"
	"github.com/ringlimit/ringlimit/limit"
)

func blockedName(entry string) rules.EntityName {
	return rules.EntityName{Kind: rules.BlockedEntity, Name: entry}
}

// Bans implements Rules.
func (e *Editor) Bans(entry string) []Ban {
	n, err := e.get()
	if err != nil {
		return nil
	}
	return bansOf(n, entry)
}

func bansOf(n *node.Node, entry string) (bans []Ban) {
	for _, ban := range n.Bans(blockedName(entry)) {
		bans = append(bans, Ban{Entry: entry, Source: string(ban.Source), Reason: ban.Reason, Until: ban.Until})
	}
	return bans
}

// PreviewBan implements Rules.
func (e *Editor) PreviewBan(asked BanRequest) (BanPreview, error) {
	n, err := e.get()
	if err != nil {
		return BanPreview{}, err
	}
	preview, err := previewBan(n, asked, time.Now())
	if err != nil {
		return preview, e.problemOf(n, Entity{Kind: Blocked, Name: asked.Entry}, err)
	}
	return preview, nil
}

func previewBan(n *node.Node, asked BanRequest, now time.Time) (BanPreview, error) {
	body, _ := json.Marshal(map[string]string{"until": asked.Until}) // strings only
	name := blockedName(asked.Entry)
	entry, err := n.Rules().PlaceListEntry(name, body)
	if err != nil {
		return BanPreview{}, err
	}
	typed, _ := new(rules.Set).PlaceListEntry(name, body) // the same entry, but with the key in place of its hash
	p := &banPreview{node: n, entry: entry, key: typed.Client, now: now}
	p.Bans = bansOf(n, entry.Name())
	for _, wider := range entriesAround(n.Rules(), entry, p.key, now) {
		p.Bans = append(p.Bans, bansOf(n, wider.Name())...)
	}
	reach := reachOf(n, entry)
	for _, block := range reach.blocks {
		if block.IP != "" && !slices.ContainsFunc(p.Bans, func(ban Ban) bool { return ban.Entry == block.Entry }) {
			p.Bans = append(p.Bans, bansOf(n, block.Entry)...)
		}
	}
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

// entriesAround returns the other entries of blocked that deny all the requests that an entry matches. key is
// the entry's client as the caller named it.
func entriesAround(set *rules.Set, entry rules.ListEntry, key string, now time.Time) []rules.ListEntry {
	network, _ := address.ParsePrefix(entry.IP)
	req := limit.Request{Key: key, Secret: true, IP: network.Addr(), FullIP: network.Addr()}
	if entry.Account != "" {
		req.Attributes = map[string]string{"account": entry.Account}
	}
	return slices.DeleteFunc(set.BlocksOf(&req, now), func(other rules.ListEntry) bool {
		around := set.NetworkOfBan(other.IP)
		isNarrower := around.Bits() > network.Bits() || other.Route != "" && other.Route != entry.Route
		return isNarrower || other.Name() == entry.Name()
	})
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
		return address.NetworkText(p.node.Rules().NetworkOfBan(p.entry.IP))
	case rules.ListEntry{Client: p.entry.Client}.Name():
		return fmt.Sprintf("the client %q", p.key)
	case rules.ListEntry{Account: p.entry.Account}.Name():
		return fmt.Sprintf("the account %q", p.entry.Account)
	}
	return fmt.Sprintf("the entry %q", p.entry.Name())
}

// split returns the entry's own bans from one source, and all other bans.
func (p *banPreview) split(source string) (own, others []Ban) {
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
	replaced, others := p.split(ManualBan)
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
	ended, others := p.split(ManualBan)
	if len(ended) > 0 {
		p.describeOthers(ended, "This ends %s.")
	} else {
		ended, others = p.split(RuleFileBan)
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
		case ListBan:
			text = fmt.Sprintf("the ban from the published list %q", ban.Reason)
		case RuleFileBan:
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

// whyStillListed explains why a deletion has left an entry of blocked or exempt alone.
func whyStillListed(n *node.Node, e Entity) string {
	for _, ban := range n.Bans(nameOf(e)) {
		if ban.Source == rules.ListBan {
			return fmt.Sprintf("the entry has no manual ban, but the published list %q has it; "+
				"to end that ban, send PATCH /v1/blocked with remove and this reason", ban.Reason)
		}
	}
	return onlyInRuleFile
}
