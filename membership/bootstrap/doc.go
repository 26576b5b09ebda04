// Package bootstrap is internal machinery that decides which node of a cluster may begin to serve when no other
// serves.
//
// A node that finds nobody does not know whether it is the first of a new cluster, the last
// survivor of an old one, or cut off from one that serves. Whoever begins without the counters of
// the others gives every client its limit once more. So nodes remember who owned counters, and a
// node that starts waits for those, or for most of them:
//
//	1  Load            reads the list of members that this node remembers
//	2  List.Addresses  gossip looks for members there, too
//	3  Decide          once a second, with the lists of all that wait: may this node serve?
//	4  List.Next       after each change of members, while it serves and when it leaves
//	5  List.Save       when that has changed the list
//
// Everything but Load and Save is a pure function. The package's test runs whole clusters with
// it in virtual time.
//
// This package carries no promise of compatibility.
package bootstrap
