package peerrpc

import (
	"context"
	"fmt"
	"strconv"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/level"
)

// The versions of the protocol; see peer.proto, also for the handshake. The version changes only if a message
// changes its meaning. A new message or field needs a capability in package level instead.
const (
	version       = 5
	oldestVersion = 5 // the version of the previous release
	newestVersion = version + 1
)

// The metadata of a stream.
const (
	versionKey  = "ringlimit-peer-version"
	fromKey     = "ringlimit-from"
	bootKey     = "ringlimit-boot"
	nodeKey     = "ringlimit-node"
	nodeBootKey = "ringlimit-node-boot"
	tokenKey    = "ringlimit-token"
	levelKey    = "ringlimit-level"
	streamKey   = "ringlimit-stream"
)

func hello(ctx context.Context, cfg *PoolConfig, to membership.Member) context.Context {
	return metadata.AppendToOutgoingContext(ctx,
		versionKey, strconv.Itoa(version), fromKey, printable(cfg.Self), bootKey, cfg.Boot.String(),
		nodeKey, printable(to.ID), nodeBootKey, to.Boot.String(), tokenKey, cfg.Token(), levelKey, strconv.Itoa(level.Current))
}

// callerLevel returns the level of the node that has opened a stream, or 0 if that node sends none.
func callerLevel(md metadata.MD) uint8 {
	announced, err := strconv.ParseUint(single(md, levelKey), 10, 8)
	if err != nil {
		return 0
	}
	return uint8(announced)
}

// printable is a name as metadata can carry it.
func printable(id membership.NodeID) string { return strconv.QuoteToASCII(string(id)) }

// caller is the node that has opened a stream.
type caller struct {
	id   membership.NodeID
	boot membership.BootID
}

// errOtherProcess refuses a call that is meant for another process with this node's name.
var errOtherProcess = status.Error(codes.FailedPrecondition, nodeBootKey+": this address now belongs to another process with the same name")

// identify returns the node that has opened a stream, or an error if it is not allowed to. The
// error tells a stranger nothing else.
func identify(ctx context.Context, self membership.NodeID, boot membership.BootID, admits func(token string) bool) (caller, error) {
	md, _ := metadata.FromIncomingContext(ctx)
	if !admits(single(md, tokenKey)) {
		return caller{}, status.Error(codes.Unauthenticated, tokenKey+": does not match this cluster's token; all nodes of a cluster need the same secret")
	}
	if err := checkVersion(md); err != nil {
		return caller{}, status.Error(codes.FailedPrecondition, err.Error())
	}
	// Gossip turns away outdated nodes. But such a node may hear of this node from a member of the previous
	// release, and may have the same protocol version.
	if !level.Has(callerLevel(md), level.Minimum) {
		return caller{}, status.Errorf(codes.FailedPrecondition, "the caller's version is too old for this node; upgrade it to %s first", level.PreviousRelease)
	}
	if to := single(md, nodeKey); to != printable(self) {
		return caller{}, status.Errorf(codes.FailedPrecondition, "%s: the call is for %s, but this address now belongs to %s", nodeKey, to, printable(self))
	}
	// Nodes of two services may have the same secret and the same names, and get each other's addresses.
	if boot != 0 && single(md, nodeBootKey) != boot.String() {
		return caller{}, errOtherProcess
	}
	c, err := callerOf(md)
	if err != nil {
		return caller{}, status.Error(codes.FailedPrecondition, err.Error())
	}
	return c, nil
}

func callerOf(md metadata.MD) (caller, error) {
	id, err := strconv.Unquote(single(md, fromKey))
	if err != nil || id == "" || len(id) > maxHint {
		return caller{}, fmt.Errorf("%s: want a quoted name of 1 to %d bytes", fromKey, maxHint)
	}
	boot, err := strconv.ParseUint(single(md, bootKey), 16, 64)
	if err != nil {
		return caller{}, fmt.Errorf("%s: want a hexadecimal number of 64 bits", bootKey)
	}
	return caller{id: membership.NodeID(id), boot: membership.BootID(boot)}, nil
}

// welcome is the header that the other node answers with.
func welcome() metadata.MD { return metadata.Pairs(versionKey, strconv.Itoa(version)) }

// checkVersion returns an error if this node does not work with the other node's version.
func checkVersion(md metadata.MD) error {
	v, err := strconv.Atoi(single(md, versionKey))
	if err != nil || v < oldestVersion || v > newestVersion {
		return fmt.Errorf("%s: is %q; this node supports versions %d to %d", versionKey, single(md, versionKey), oldestVersion, newestVersion)
	}
	return nil
}

// single is the value of a key that occurs once, else "".
func single(md metadata.MD, key string) string {
	if v := md.Get(key); len(v) == 1 {
		return v[0]
	}
	return ""
}
