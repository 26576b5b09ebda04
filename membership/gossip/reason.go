package gossip

import (
	"errors"
	"net"
	"strings"

	"github.com/ringlimit/ringlimit/internal/transport/errno"
	"github.com/ringlimit/ringlimit/membership/level"
)

// reason is why an address did not lead to a member, in plain words.
type reason struct {
	text    string
	nobody  bool // it is certain that no other node is there
	refused bool // a node is there, and has to be configured otherwise
}

func (r *reason) Error() string { return r.text }

// ErrSelf is the reason at this node's own address in Search.Errors. memberlist joins it without an
// error, but that connects nobody.
var ErrSelf error = &reason{text: "this is the node itself", nobody: true}

// ErrUntried is the reason in Search.Errors until the first attempt at an address has ended.
var ErrUntried error = &reason{text: "no answer yet"}

// ErrNoHost is the reason in Search.Errors for a name that DNS does not know.
var ErrNoHost = &reason{text: "no such host", nobody: true}

// ErrNoGossip is the reason in Search.Errors at an address where another kind of service answers.
var ErrNoGossip = &reason{text: "is not the gossip port of a node", refused: true}

// ErrOtherSecret is the reason in Search.Errors at the address of a node that has none of this node's secrets.
var ErrOtherSecret = &reason{text: "has a different secret", refused: true}

// ErrKeptOutToo is the reason in Search.Errors at the address of a node that refuses this node, but has no counters,
// because it is kept out itself. Nodes send its text to each other and recognize it, so the text must not change.
var ErrKeptOutToo error = &reason{text: "has a different secret or cluster name, and is waiting to join a cluster", refused: true}

var (
	errNoServer     = &reason{text: "the name server does not answer"}
	errClosedPort   = &reason{text: "connection refused", nobody: true}
	errReused       = &reason{text: "another node has this address now", nobody: true}
	errOtherService = &reason{text: "belongs to another service", nobody: true}
	errSilence      = &reason{text: "no answer"}
	errHungUp       = &reason{text: "it closed the connection without an answer"}

	// Nodes send this text to each other and recognize it, so it must not change.
	errOtherCluster = &reason{text: "has another cluster name", refused: true}

	// Later versions send this text to nodes of this version, so it must not change either.
	errTooNew = &reason{text: "runs a version that is more than one release newer", refused: true}

	errOutdated       = &reason{text: "runs a version before " + level.PreviousRelease + "; " + level.UpgradeAdvice, refused: true}
	errBesideOutdated = &reason{text: "is in a cluster with a node that " + errOutdated.text, refused: true}

	errHasSecret = &reason{text: "has a secret, and this node has none", refused: true}
	errNoSecret  = &reason{text: "does not use this node's secret: it has no secret, or is not the gossip port of a node", refused: true}
	errTooLarge  = &reason{text: "sent a gossip message that is compressed, or has more than 4 MiB or 10,000 members", refused: true}
	errOtherRing = &reason{text: "has a different ring placement: " + ErrPlacement.Error(), refused: true}
)

func isNobody(err error) bool {
	r, ok := errors.AsType[*reason](err)
	return ok && r.nobody
}

// MayBeStarting reports whether an error in Search.Errors is normal for a pod whose program has not started yet.
func MayBeStarting(err error) bool {
	return isNobody(err) || errors.Is(err, errHungUp) || errors.Is(err, ErrUntried)
}

// IsRefusal reports whether an error in Search.Errors comes from a node that cannot be in one cluster with
// this node.
func IsRefusal(err error) bool {
	r, ok := errors.AsType[*reason](err)
	return ok && r.refused
}

// explainLookup returns why a name was not resolved.
func explainLookup(err error) error {
	dns, ok := errors.AsType[*net.DNSError](err)
	switch {
	case !ok:
		return err
	case dns.IsNotFound:
		return ErrNoHost
	case dns.IsTimeout:
		return errNoServer
	}
	return errors.New(dns.Err)
}

// memberlistErrors are the ends of errors of memberlist, which come only as text, and what they
// mean. A node with another secret sends a cipher that we cannot read. For one with another cluster
// name, see gate.
var memberlistErrors = []struct {
	end    string
	reason *reason
}{
	{errno.Refused.Error(), errClosedPort},
	{"i/o timeout", errSilence},
	{"EOF", errHungUp},
	{errno.Reset.Error(), errHungUp},
	{errno.BrokenPipe.Error(), errHungUp},
	{"no installed keys could decrypt the message", ErrOtherSecret},
	{"remote state is encrypted and encryption is not configured", errHasSecret},
	{"encryption is configured but remote state is not encrypted", errNoSecret},
	{errOtherCluster.text, errOtherCluster},
	{errTooNew.text, errTooNew},
	{errOutdated.text, errOutdated},
	{ErrPlacement.Error(), errOtherRing},
}

// explain returns what an error of memberlist means, or nil if it is none of those that we know.
func explain(text string) *reason {
	for _, known := range memberlistErrors {
		if strings.HasSuffix(text, known.end) {
			return known.reason
		}
	}
	if strings.Contains(text, "eceived invalid msgType") || strings.Contains(text, "discarding stream with unacceptable label") {
		return ErrNoGossip
	}
	return nil
}

// explainDial returns why memberlist did not join an address.
func explainDial(err error) error {
	if err == nil {
		return nil
	}
	if first := errors.Unwrap(err); first != nil {
		err = first // the only error of the list
	}
	text := err.Error()
	if known := explain(text); known != nil {
		return known
	}
	if _, rest, ok := strings.Cut(text, "failed to join "); ok {
		_, text, _ = strings.Cut(rest, ": ")
	}
	return errors.New(text)
}
