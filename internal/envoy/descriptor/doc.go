// Package descriptor is internal machinery that implements the limits of Envoy's rate limit protocol. A request
// names a domain and contains descriptors, each of which is a list of key-value pairs. A [Domain] is a tree of
// entries. Each pair of a descriptor leads one level further down the tree.
//
//	limit.go   limits, and the rules that charge their counters
//	domain.go  the tree, and how a descriptor is matched against it
//	request.go requests and responses
//	decide.go  which counters a request charges
//	hold.go    what a running request holds, and how holds are settled
//
// Package rules reads domains from files, and package internal/envoy/envoyfront serves the protocol.
package descriptor
