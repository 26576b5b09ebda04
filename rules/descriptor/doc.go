// Package descriptor has limits as Envoy's rate limit protocol knows them. A request names a domain
// and has descriptors, each a list of pairs of key and value. A [Domain] is a tree of entries, in which a
// descriptor goes one level down with each pair.
//
//	limit.go   a limit, and the rules by which its counters are charged
//	domain.go  the tree, and the way of a descriptor through it
//	request.go what is asked, and what is answered
//	decide.go  which counters a request charges
//	hold.go    what it holds while it runs, and how that is settled
//
// Package rules reads domains from files, and front/envoyfront speaks the protocol.
package descriptor
