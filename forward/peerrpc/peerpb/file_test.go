package peerpb

import "testing"

// A program has one registry of .proto files, and panics at its start if two files have the same path or declare the
// same name.
func TestFileIsRegisteredUnderOurName(t *testing.T) {
	file := File_peer_proto
	if file.Path() != "ringlimit/peer/v1/peer.proto" || file.Package() != "ringlimit.peer.v1" {
		t.Errorf("the file is registered as %s, with the package %s", file.Path(), file.Package())
	}
}
