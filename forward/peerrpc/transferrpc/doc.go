// Package transferrpc is internal machinery that carries the messages of package transfer between nodes, on two
// streams from each node to each other node. They may be lost: the core says again what is still true.
//
//	1  Sender.Send    queues a message for its stream (queue.go)
//	2  encoder        turns it into protobuf (encoder.go, messages.go, counters.go)
//	3  Receive        there: decodes it (decoder.go) and hands it to the core
//
// Replication and routine heartbeats skip the queue and gRPC if there is a Shortcut (shortcut.go). The usual
// batches and confirmations also skip the generated protobuf code there (plain.go, plainreader.go).
//
// A rule goes over a stream once, with the first of its counters. Therefore an encoder and
// a decoder belong to one stream, and no message may be left out between them.
//
// This package carries no promise of compatibility.
package transferrpc
