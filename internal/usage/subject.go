package usage

import (
	"fmt"
	"maps"
	"net/netip"
	"strings"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/customer/privacy"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/limit"
)

// subjectOfName returns the subject of a name that an operator has typed, or that a store has sent as its client.
func subjectOfName(name string) status.Subject {
	if isAddress(name) {
		return status.Subject{Kind: status.AddressSubject, Name: name}
	}
	return status.Subject{Kind: status.KeySubject, Name: name}
}

func isAddress(name string) bool {
	_, ok := customer.Network(name)
	return ok
}

// isNetwork reports whether a name stands for more than one address.
func isNetwork(name string) bool {
	network, ok := customer.Network(name)
	return ok && !network.IsSingleIP()
}

// subjectOf returns the customer that a request describes.
func subjectOf(req *limit.Request) status.Subject {
	return privacy.SubjectOf(counter.Values{Client: req.Key, Account: req.Attributes[limit.AccountAttribute]})
}

// RequestFor returns a copy of req that describes the subject. The error is a *[limit.InputError].
func RequestFor(subject status.Subject, req limit.Request) (limit.Request, error) {
	if subject.Name == "" {
		return req, &limit.InputError{Field: "subject", Problem: "has no name"}
	}
	req.Key = subject.Name
	switch subject.Kind {
	case status.KeySubject:
		req.Key = keytext.Fit(req.Key)
		req.Literal = isAddress(req.Key) || address.LooksBroken(req.Key)
	case status.AccountSubject:
		req.Key = ""
		req = withAttribute(req, limit.AccountAttribute, subject.Name)
	case status.AddressSubject:
		if !isAddress(req.Key) {
			return req, &limit.InputError{Field: "subject", Problem: fmt.Sprintf("%.64q is not an IP address", subject.Name)}
		}
	default:
		return req, &limit.InputError{Field: "subject", Problem: fmt.Sprintf("has the kind %.64q; use key, account, address, attribute or descriptor", subject.Kind)}
	}
	return req, nil
}

// withAttribute returns a copy of req that has the attribute.
func withAttribute(req limit.Request, name, value string) limit.Request {
	attributes := map[string]string{}
	maps.Copy(attributes, req.Attributes)
	attributes[name] = value
	req.Attributes = attributes
	return req
}

// withValues returns a copy of req with the attributes and the IP address among the other values of a counter. It
// ignores a route, because that may be a rule's pattern; see [routeVariants].
func withValues(req limit.Request, others map[string]string) limit.Request {
	for label, value := range others {
		if name, ok := strings.CutPrefix(label, counter.ByAttribute); ok {
			req = withAttribute(req, name, value)
		}
		if ip, err := netip.ParseAddr(value); err == nil && (label == counter.ByIP || label == counter.ByBackstop) {
			req.IP = ip
		}
	}
	return req
}

// routeVariants returns the requests that lead to a counter with the given values, one of which may be a route.
func routeVariants(req limit.Request, others map[string]string) []limit.Request {
	all := []limit.Request{withValues(req, others)}
	if route := others[counter.ByRoute]; route != "" && req.Route == "" {
		all = append(all, all[0])
		all[1].Route = route
	}
	return all
}
