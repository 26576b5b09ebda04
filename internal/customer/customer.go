// Package customer says whom a request is for. Entries, bans and raises all find a [Customer] by the same names, and a
// [Reader] works out which customers an operator means.
package customer

import (
	"net/netip"
	"strings"

	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/limit"
)

// A Customer is whom a request is for: a key with its hidden and hashed names, an account and an IP address. It computes
// each name at most once. Reuse a Customer for many requests, so that a check allocates nothing.
type Customer struct {
	// DistrustsKeys is for checks, whose keys visitors may choose. Without it, a request that is neither secret nor
	// claimed may have a hidden name in the place of its key, as the lookups of operators do. Reset keeps it.
	DistrustsKeys bool

	// These are as in [limit.Request].
	Key                           string
	Secret, Claimed, UnverifiedIP bool
	IP                            netip.Addr
	fullIP                        netip.Addr

	// IsResolved reports whether the rules have looked for the customer's entry.
	IsResolved bool
	// HasHiddenEntry reports whether they have found it under the hidden name.
	HasHiddenEntry bool
	// Account is the account in that entry, or else the one in the request's attributes, or "".
	Account string

	namer                *Namer
	prefix               IPv6Prefix
	hidden, hashed       [24]byte
	hiddenLen, hashedLen int // 0 until the name is needed
}

// Reset makes c the customer of a request, on a node with this Namer and IPv6 prefix. The Namer may be nil.
func (c *Customer) Reset(req *limit.Request, namer *Namer, prefix IPv6Prefix) {
	c.Key = req.Key
	c.Secret, c.Claimed, c.UnverifiedIP = req.Secret, req.Claimed, req.UnverifiedIP
	c.IP, c.fullIP = req.IP, req.FullIP
	c.IsResolved, c.HasHiddenEntry = false, false
	c.Account = req.Attributes[limit.AccountAttribute]
	c.namer, c.prefix = namer, prefix
	c.hiddenLen, c.hashedLen = 0, 0
}

// Forget drops the references to the request, whose texts belong to the caller.
func (c *Customer) Forget() { c.Key, c.Account = "", "" }

// Verified returns the customer as it would be if its IP address were verified. It may then have an entry.
func (c *Customer) Verified() Customer {
	verified := *c
	verified.UnverifiedIP = false
	verified.IsResolved = false
	return verified
}

// Hidden returns the hidden name of the key. The result is valid until the next Reset.
func (c *Customer) Hidden() []byte {
	if c.hiddenLen == 0 {
		c.hiddenLen = len(keyname.Append(c.hidden[:0], c.Key))
	}
	return c.hidden[:c.hiddenLen]
}

// Hashed returns the hashed name of the key, or nil if the node hashes no names. The result is valid until the next Reset.
func (c *Customer) Hashed() []byte {
	if c.namer == nil {
		return nil
	}
	if c.hashedLen == 0 {
		c.hashedLen = len(c.namer.AppendHash(c.hashed[:0], c.Key))
	}
	return c.hashed[:c.hashedLen]
}

// SetHashed sets the result of Hashed, for a caller that knows the name under which the key is counted.
func (c *Customer) SetHashed(name string) { c.hashedLen = copy(c.hashed[:], name) }

// Own returns the name under which the customer finds readable entries. Hidden names are no secret, so a visitor who
// sends one as a key must not get the entries of its customer. The result is then "".
func (c *Customer) Own() string {
	if strings.HasPrefix(c.Key, HashedPrefix) && (c.DistrustsKeys || c.Secret || c.Claimed) && keyname.IsHidden(c.Key) {
		return ""
	}
	return c.Key
}

// CountHidden returns 1 for a hidden name, and otherwise 0.
func CountHidden(name string) int {
	if keyname.IsHidden(name) {
		return 1
	}
	return 0
}
