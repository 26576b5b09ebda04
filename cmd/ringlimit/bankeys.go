package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	adminapi "github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/admin/apiclient"
	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// A published list has only addresses, and needs the role full. So the keys in a file are banned and unbanned one by
// one, as if by hand. With the role support, so are its addresses.

func keyEntries(keys []string) (entries []rules.ListEntry) {
	for _, key := range keys {
		entries = append(entries, rules.ListEntry{Client: key})
	}
	return entries
}

func isForbidden(err error) bool { return apiclient.HasStatus(err, http.StatusForbidden) }

// visitorBits is the prefix length of an IPv6 visitor's network.
const visitorBits = 64

// isOneVisitor reports whether a canonical address or network belongs to one client.
func isOneVisitor(ip string) bool {
	network, err := netip.ParsePrefix(ip)
	return err != nil || network.IsSingleIP() || network.Bits() >= visitorBits // an address has no prefix length
}

// withAddresses adds the addresses of a change that the node has refused to the entries. It fails with that refusal
// if there is a network among them.
func withAddresses(entries []rules.ListEntry, ips []string, refusal error) ([]rules.ListEntry, error) {
	for _, ip := range ips {
		if !isOneVisitor(ip) {
			return nil, fmt.Errorf("--from: %s is a network, so nothing was changed: %w", ip, refusal)
		}
		entries = append(entries, rules.ListEntry{IP: ip})
	}
	return entries, nil
}

// entriesWithReason returns the keys that are banned for a reason. If the node has refused to lift the reason's list,
// it returns the addresses too, or that refusal if one of their bans needs the role full.
func entriesWithReason(ctx context.Context, node *apiclient.Client, reason string, refusal error) (entries []rules.ListEntry, err error) {
	all, err := node.BlockedFor(ctx, reason)
	if err != nil {
		return nil, err
	}
	for _, e := range all {
		isKey := e.Name() == rules.ListEntry{Client: e.Client}.Name()
		isAddress := e.Name() == rules.ListEntry{IP: e.IP}.Name()
		if !isKey && (!isAddress || refusal == nil) {
			continue
		}
		for _, ban := range bansOf(ctx, node, e) { // the entry shows only the reason of its longest ban
			switch {
			case ban.Source == lists.RuleFileBan || !hasReason(ban, reason):
			case isKey || ban.Source == lists.ManualBan && isOneVisitor(e.IP):
				entries = append(entries, e)
			case refusal != nil:
				return nil, refusal
			}
		}
	}
	return entries, nil
}

// bansOf returns the active bans of a stored entry. If the node does not tell their sources, it assumes a manual ban.
func bansOf(ctx context.Context, node *apiclient.Client, stored rules.ListEntry) []adminapi.Ban {
	bans := node.OwnBans(ctx, stored)
	if len(bans) > 0 || stored.Expired(time.Now()) {
		return bans
	}
	return []adminapi.Ban{{Source: lists.ManualBan, Reason: stored.Reason, Until: stored.Until}}
}

func hasReason(ban adminapi.Ban, reason string) bool {
	return ban.Reason == strings.TrimSpace(reason)
}

// manualBan returns the active ban that a PUT of the entry would replace.
func manualBan(ctx context.Context, node *apiclient.Client, entry rules.ListEntry) (ban adminapi.Ban, exists bool, err error) {
	var stored rules.ListEntry
	_, err = node.Get(ctx, adminapi.EntityPath(blockName(entry)), &stored)
	if apiclient.HasStatus(err, http.StatusNotFound) {
		return ban, false, nil
	}
	if err != nil {
		return ban, false, err
	}
	bans := bansOf(ctx, node, stored)
	i := slices.IndexFunc(bans, func(ban adminapi.Ban) bool { return ban.Source == lists.ManualBan })
	if i < 0 {
		return ban, false, nil
	}
	return bans[i], true, nil
}

// maxKeyExamples is the number of examples up to which a dry run adds keys.
const maxKeyExamples = 10

// banEach bans the entries with the end time and the reason of a change, and adds them to the result. An existing ban
// only gets longer. It keeps its reason, or "unban --reason" would lift it together with those of the file.
func (c *command) banEach(ctx context.Context, node *apiclient.Client, entries []rules.ListEntry, change rules.BlockChange, result *changedBlocks) error {
	kept := 0
	for i, entry := range entries {
		earlier, exists, err := manualBan(ctx, node, entry)
		if err != nil {
			return stoppedAt(i, entries, err)
		}
		entry.Until = change.Until
		entry.Reason = change.Reason
		if exists && !hasReason(earlier, change.Reason) {
			entry.Reason = earlier.Reason
			kept++
		}
		switch {
		case !exists:
			result.addEntry(entry)
		case entry.Outlasts(rules.ListEntry{Until: earlier.Until}):
			result.Updated++
		default:
			result.Unchanged++
			continue
		}
		if change.DryRun {
			continue
		}
		_, body := entry.Entity(rules.BlockedEntity)
		answer, err := node.Send(ctx, apiclient.Request{Method: http.MethodPut, Path: adminapi.EntityPath(blockName(entry)), Body: body})
		if err != nil {
			return stoppedAt(i, entries, err)
		}
		c.printWarnings(answer.Warnings)
	}
	if kept > 0 {
		fmt.Fprintf(c.stderr, "note: %d already banned for another reason, which is kept\n", kept)
	}
	return nil
}

func (r *changedBlocks) addEntry(e rules.ListEntry) {
	r.Added++
	if r.DryRun && len(r.Examples.Added) < maxKeyExamples {
		r.Examples.Added = append(r.Examples.Added, cmp.Or(e.IP, fmt.Sprintf("%q", e.Client)))
	}
}

// unbanEach ends the bans of the entries, and adds them to the result. With a reason, it ends only bans that have it.
func unbanEach(ctx context.Context, node *apiclient.Client, entries []rules.ListEntry, reason string, result *changedBlocks) error {
	for i, entry := range entries {
		unbanned, err := node.Unban(ctx, adminapi.UnbanRequest{Entry: entry.Name(), Reason: reason})
		if err != nil {
			return stoppedAt(i, entries, err)
		}
		if unbanned.Ended {
			result.Removed++
		}
		if len(unbanned.Bans) > 0 && !adminapi.HasSource(unbanned.Bans, lists.ManualBan) {
			result.StillBlocked++
		}
	}
	return nil
}

func stoppedAt(i int, entries []rules.ListEntry, err error) error {
	return fmt.Errorf("stopped at client %d of %d: %w", i+1, len(entries), err)
}
