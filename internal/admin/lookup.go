package admin

import (
	"context"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/base/clientname"
	"github.com/ringlimit/ringlimit/internal/base/requests"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage"
	"github.com/ringlimit/ringlimit/limit"
)

// Lookup implements Cluster.
func (a nodeCluster) Lookup(ctx context.Context, req limit.Request) (status.Lookup, error) {
	n, err := a.get()
	if err != nil {
		return status.Lookup{}, err
	}
	reader := a.nameReader(n)
	a.setIP(&req, reader)
	found, err := n.Lookup(ctx, req)
	if err != nil {
		return status.Lookup{}, err
	}
	if err := clientname.CheckTyped(&req, "mark it as literal"); err != nil && isUnknown(&found) {
		return status.Lookup{}, err
	}
	addCommands(&found, req, reader)
	tagOverrides(&found, n)
	return found, nil
}

// FindCustomer implements Cluster.
func (a nodeCluster) FindCustomer(ctx context.Context, subject status.Subject, req limit.Request) (status.Lookup, error) {
	n, err := a.get()
	if err != nil {
		return status.Lookup{}, err
	}
	requests.MaskIP(&req, a.identity.Network(req.IP))
	found, err := n.FindCustomer(ctx, subject, req)
	if err != nil {
		return status.Lookup{}, err
	}
	if kind := found.Subject.Kind; kind == status.AttributeSubject || kind == status.DescriptorSubject {
		return found, nil
	}
	req, err = usage.RequestFor(found.Subject, req)
	reader := a.nameReader(n)
	reader.DefaultIP(&req)
	addCommands(&found, req, reader)
	tagOverrides(&found, n)
	return found, err
}

// ResetCustomer implements Cluster.
func (a nodeCluster) ResetCustomer(ctx context.Context, by Author, req status.ResetRequest) (status.ResetReport, error) {
	n, err := a.get()
	if err != nil {
		return status.ResetReport{}, err
	}
	return n.ResetCustomer(ctx, req, by.String())
}

// addCommands adds the commands that help the client whom req has found.
func addCommands(found *status.Lookup, req limit.Request, reader clientname.Reader) {
	isHash := reader.Hashing && strings.HasPrefix(req.Key, rules.HashedPrefix)
	if !isHash { // the command needs the key
		req.Key = found.Key
		req.Secret = found.Hash != ""
		found.Commands = resetCommands(&req, found)
	}
	found.Commands = append(found.Commands, accountCommands(&req, found)...)
	found.Commands = append(found.Commands, unblockCommands(found.Blocks)...)
}

// isUnknown reports whether the cluster is sure that it has nothing about a client. Counters that a reset has emptied
// do not count, because a reset of a misspelled key leaves them too.
func isUnknown(found *status.Lookup) bool {
	isUsed := func(l status.ClientLimit) bool {
		return !l.Shared && (l.Used+l.Over > 0 || l.State == status.LimitBlocked)
	}
	isInRules := found.Entry != "" || found.Exempt || len(found.Blocks) > 0
	isKnown := found.Known && (isInRules || slices.ContainsFunc(found.Limits, isUsed))
	return !isKnown && !found.Incomplete
}

// checkKey returns an error if the key looks like a broken address, and the cluster knows no such client.
func checkKey(ctx context.Context, n *node.Node, req limit.Request) error {
	broken := clientname.CheckTyped(&req, "add --literal to the command, or literal=true to the query")
	if broken == nil {
		return nil
	}
	found, err := n.Lookup(ctx, req)
	if err == nil && isUnknown(&found) {
		return broken
	}
	return err
}

func (a nodeCluster) nameReader(n *node.Node) clientname.Reader {
	return clientname.Reader{IPv6Prefix: (*gate.Identity)(a.identity).IPv6Prefix(), Hashing: n.Rules().Names() != rules.PlainNames}
}

// setIP cuts the request's address to its network, as the HTTP server does. The default is the address in the key.
func (a nodeCluster) setIP(req *limit.Request, reader clientname.Reader) {
	requests.MaskIP(req, a.identity.Network(req.IP))
	reader.DefaultIP(req)
}

// otherTiers returns the tiers to try for a client, if req has no tier.
func otherTiers(ctx context.Context, n *node.Node, req limit.Request) []string {
	if req.Tier != "" || req.Limit != nil {
		return nil
	}
	found, err := n.Lookup(ctx, req)
	if err != nil {
		return nil
	}
	if found.Tier != rules.DefaultTier { // the counters may have told the lookup this tier
		return []string{found.Tier}
	}
	var tiers []string
	for _, l := range found.Limits {
		if l.Tier != "" && l.State != status.LimitUnavailable {
			tiers = append(tiers, l.Tier)
		}
	}
	return slices.Compact(tiers)
}
