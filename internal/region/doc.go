// Package region is internal machinery that enforces limits across several clusters. Each region has a part of a
// global rule, decides by it alone, and lends the others what it does not use. No check waits for another region.
//
//	history   which part this region has, also while the list of regions changes; pure
//	parts     the rules for these parts, as checks need them
//	regions   the goroutine that keeps links and history in step with the list
//	link      the connection to one other region, and the hello on it
//	borrowing carries the requests of the table's accounts
//	server    answers other regions
//	owners    passes their requests on to the owners in this cluster
//	status    what an operator is told
//
// When and how much is borrowed is in package internal/lease/borrow; what is lent, in owner/lease.go.
// DESIGN.md in this folder has the invariants, and the tests that check them.
//
// This package is part of a node's machinery: programs should use the packages ringlimit (to embed a node),
// client (to call a cluster) and ringlimittest (in tests) instead.
package region
