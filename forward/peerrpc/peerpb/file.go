package peerpb

import "google.golang.org/protobuf/reflect/protoreflect"

// File_peer_proto is the descriptor of peer.proto.
//
// Deprecated: Use [File_ringlimit_peer_v1_peer_proto].
var File_peer_proto = fileDescriptor() //nolint:revive // the name was generated

func fileDescriptor() protoreflect.FileDescriptor {
	file_ringlimit_peer_v1_peer_proto_init() // variables are initialized before the generated init function runs
	return File_ringlimit_peer_v1_peer_proto
}
