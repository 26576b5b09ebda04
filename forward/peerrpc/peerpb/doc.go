// Package peerpb is internal machinery that defines the messages between nodes and between regions. It is generated
// from peer.proto.
//
// This package carries no promise of compatibility.
package peerpb
