// Package peerrpc is internal machinery that carries checks between nodes, on one gRPC connection from each node to
// each other node. What the nodes say to each other, when, and what happens when it is lost, stands message by
// message in peerpb/ringlimit/peer/v1/peer.proto. Two packages carry the rest of it: transferrpc the messages by
// which counters change hands and are replicated, on the same connections, and rulesrpc the rules.
//
// The life of one check:
//
//	1  call.go        the caller appends its call to the open frame (internal/transport/batch)
//	2  stream.go      the caller that finds that a frame may leave sends it
//	3  answerer.go    the owner's goroutine of that stream reads the frame,
//	4                 has all of it decided at one reading of the clock, and replies
//	5  stream.go      the caller's node reads the reply, and puts each answer into the inbox
//	                  where its caller waits
//
// Both sides write and read frames in frames.go, and what is in them in format.go and detail.go.
//
// An answer that has to wait, for a counter that is changing hands or for a replica, holds
// up no other. In 4 it becomes "later", with which its frame counts as answered. When it is
// there, the owner sends it with others (lateanswers.go), and the caller's node hands it out
// like any other. If a frame has only one request, and that must wait for its replica, the reply
// waits too, and shares a write with the late answer (answerer.go).
//
// A check is sent once. The exception is an owner that lacks the rule: it says so, has not
// counted, and is sent the check again with the rule. It keeps the rule with the first
// counter that it makes under it.
//
// Deadlines cost a check nothing: one timer a peer waits for the earliest of them, and what
// is overdue then fails. What was not sent by then is not sent; an answer that comes
// later only tells the caller whether the check was counted.
//
// The frames of checks go on a data connection (internal/transport/dataconn), unless the owner does not
// know of those or none can be opened: then gRPC carries them. Replication and heartbeats share
// the data connection (shortcut.go).
//
// When a connection breaks, what was in flight fails, for it may have been counted; what was
// not sent can be asked of another node. A process that refuses connections is gone, and the
// pool's Refused hears of it at once (dialer.go). If the process still runs, the caller asks it which
// of the lost calls it has counted, so that they are not reported as well (lostcalls.go, receipts.go).
//
// This package carries no promise of compatibility.
package peerrpc
