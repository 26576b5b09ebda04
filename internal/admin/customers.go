package admin

import (
	"context"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage"
	"github.com/ringlimit/ringlimit/limit"
)

// findClient returns a client's tier, limits and blocks. It charges nothing.
func (s *server) findClient(ctx context.Context, n *node.Node, req limit.Request) (status.Lookup, error) {
	reader := s.nameReader(n)
	s.setIP(&req, reader)
	found, err := n.Lookup(ctx, req)
	if err != nil {
		return status.Lookup{}, err
	}
	if err := customer.CheckTyped(&req, "mark it as literal"); err != nil && isUnknown(&found) {
		return status.Lookup{}, err
	}
	addCommands(&found, req, reader)
	tagOverrides(&found, n)
	return found, nil
}

// findCustomer is findClient for a subject. If the subject has no Kind, its name may be a key, an account or an address.
func (s *server) findCustomer(ctx context.Context, n *node.Node, subject status.Subject, req limit.Request) (status.Lookup, error) {
	requests.MaskIP(&req, s.Identity.Network(req.IP))
	found, err := n.FindCustomer(ctx, subject, req)
	if err != nil {
		return status.Lookup{}, err
	}
	if kind := found.Subject.Kind; kind == status.AttributeSubject || kind == status.DescriptorSubject {
		return found, nil
	}
	req, err = usage.RequestFor(found.Subject, req)
	reader := s.nameReader(n)
	reader.DefaultIP(&req)
	addCommands(&found, req, reader)
	tagOverrides(&found, n)
	return found, err
}

// addCommands adds the commands that help the client whom req has found.
func addCommands(found *status.Lookup, req limit.Request, reader customer.Reader) {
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

func (s *server) nameReader(n *node.Node) customer.Reader {
	return customer.Reader{IPv6Prefix: s.ipv6Prefix, Hashing: n.Rules().Names() != rules.PlainNames}
}

// setIP cuts the request's address to its network, as the HTTP server does. The default is the address in the key.
func (s *server) setIP(req *limit.Request, reader customer.Reader) {
	requests.MaskIP(req, s.Identity.Network(req.IP))
	reader.DefaultIP(req)
}
