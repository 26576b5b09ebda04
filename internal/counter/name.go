// Package counter builds and reads the names of counters. Stored data contains these names, so they must never change.
//
// The name of a rule's counter is a list of parts, each preceded by its length as a uvarint:
//
//	tier, rule, algorithm, label of each property, "", value of each property
//
// For a client's own rule, "" and the client take the tier's place. Of the other parts before the values, only the one
// that ends the labels is empty. So two names are equal only if all their parts are. With a separator instead of
// lengths, (a, b_c) and (a_b, c) would share a counter.
//
// Limit, window and burst are not in the name, so a rule keeps its counters when they change. The algorithm has a
// suffix for a dry run, for a customer's quota, and for the period of a limit in code.
//
// Names that begin with two zero bytes belong to no rule: a [Digest], an [Alias] and a receipt.
package counter

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"slices"
)

// Name is the name of a counter. Its methods never change it, and may return it or a part of it.
type Name []byte

// These take the place of the tier. No tier can have such a name.
const (
	CallerTier = "\x00caller" // for a limit in code
	SharedTier = "\x00c"      // for a counter that tiers share
)

// The labels of properties, as the field `by` of a rule has them.
const (
	ByClient    = "client"
	ByAccount   = "account"
	ByIP        = "ip"
	ByRoute     = "route"
	ByEveryone  = "everyone"
	ByAttribute = "attribute " // followed by the attribute's name
	ByBackstop  = "address"    // the IP address of a per-IP backstop, which no rule can count by
)

// PaymentsPrefix begins the name of the counter that records how much of a debt a region has paid.
const PaymentsPrefix = "\x00\x00receipt"

// No other counter ends like a block or a pause, because the labels in a name determine how many parts follow.
const (
	blockPart       = "\x05block"
	pausePart       = "\x05pause"
	preflightPrefix = "\x0a\x00preflight"
)

// Block returns the name of the counter that records whether the rule of n has blocked the client.
func (n Name) Block() Name { return append(slices.Clip(n), blockPart...) }

// Pause returns the name of the counter that records for how long waiters must keep from n.
func (n Name) Pause() Name { return append(slices.Clip(n), pausePart...) }

// IsPause reports whether n is a result of [Name.Pause].
func (n Name) IsPause() bool { return bytes.HasSuffix(n[len(n.Main()):], []byte(pausePart)) }

// Main reverses [Name.Block] and [Name.Pause]. It returns any other name as it is.
func (n Name) Main() Name {
	p := n.Cut()
	rest := p.values
	for range p.Labels {
		_, rest = cutPart(rest)
	}
	return n[:len(n)-len(rest)]
}

// AppendPreflight appends the name of the counter that CORS preflights use in place of n, so that they use no quota.
// [Name.Parse] refuses the result. Lookups, exports and quota events therefore ignore it, on nodes of any version.
func (n Name) AppendPreflight(dst []byte) Name { return append(append(dst, preflightPrefix...), n...) }

// CutPreflight reverses [Name.AppendPreflight]. It returns any other name as it is, and false.
func (n Name) CutPreflight() (ordinary Name, found bool) {
	return bytes.CutPrefix(n, []byte(preflightPrefix))
}

// mayHave is much faster than [Parts.Has]. It is wrong if a rule's name or a value looks like the label.
func (n Name) mayHave(label string) bool {
	var room [16]byte
	return bytes.Contains(n, AppendPart(room[:0], label))
}

// MayBeOfGroup is a quick test for a counter by an account, an IP address or an attribute, and not by client.
func (n Name) MayBeOfGroup() bool {
	if isOwn(n) || n.mayHave(ByClient) {
		return false
	}
	return n.mayHave(ByAccount) || n.mayHave(ByIP) || bytes.Contains(n, []byte(ByAttribute))
}

// MayBeOfAddress is a quick test for a counter by an IP address, and not by account.
func (n Name) MayBeOfAddress() bool {
	return (n.mayHave(ByIP) || n.mayHave(ByBackstop)) && !n.mayHave(ByAccount)
}

// A Digest is the name of the counter of an Envoy descriptor: two zeros and a hash. The values of descriptors are often
// API keys, which must not reach other nodes and disks. And they may have any length: Envoy would let a client pass
// whose header we refused as too long.
type Digest [2 + 16]byte

// DigestOf returns the name for a text that identifies a descriptor and its limit.
func DigestOf(text []byte) (name Digest) {
	sum := sha256.Sum256(text)
	copy(name[2:], sum[:])
	return name
}

// Hash returns the hash in a [Digest], in hexadecimal. It returns false for any other name.
func (n Name) Hash() (string, bool) {
	hash, found := bytes.CutPrefix(n, []byte{0, 0})
	if !found || len(n) != len(Digest{}) {
		return "", false
	}
	return hex.EncodeToString(hash), true
}
