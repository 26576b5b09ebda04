// Package live is internal machinery that keeps the rules of a cluster while they change. What is written and spread
// as one is an entity: a tier, a client or a domain. Each write gives the entity a [Version], and the last writer
// wins, entity by entity. So stores that have seen the same entries hold the same rules, whatever the order they
// came in and however often. Package internal/rulestore/replicated keeps and compares the entries, and this package
// gives them their meaning.
//
// The life of one change:
//
//	1  Rules.Commit     fetches the rules of all members, so that the change is later than theirs
//	2  Store.Put        parses the body, compiles the whole, refuses what is wrong
//	3  Store.save       written, if there is a data directory, before it takes effect
//	4  Store.Rules      one atomic store: the next check sees it
//	5  Config.Push      asks each member to fetch the change, and waits
//	6  Rules.StoreFrom  there: asks for what it lacks, by Config.Peers
//	7  Store.Since      here: what the other lacks if it had these rules a moment ago;
//	   Store.Newer      else what it lacks of all
//	8  Store.Merge      there: the same as 3 and 4
//
// Each node also announces the digest of its rules (Config.Announce). So a member that has missed
// a change notices that, and fetches it (pull.go).
//
// A deleted entity stays as a tombstone, for a node that was away may still have
// the entity. Clocks order writes only while a node cannot be reached (order.go). Entries of blocked and exempt expire,
// and the tombstones of expired entries and of deleted blocks are dropped a week later (forget.go).
// Those of clients and accounts are dropped once there are many (forgetcustomers.go).
// Those lists have two sources (listsources.go), and a compact form (listtables.go).
// Keys that may be credentials are stored under hidden names (hiddenkeys.go), once all members know those (conversion.go).
//
// Each node also has configured rules, from a rule file or a program. A cluster without rules
// begins with them. From then on the store has a record of what they said when they were last
// applied to an entity. So what has changed in them is known, and nothing else is written:
//
//	configured.go  which changes that makes
//	votes.go       whether all nodes have the same
//	follow.go      when the changes are written: at once if a file changes under its node, and
//	               else once all nodes have the same, so that an old one takes nothing back
//	additions.go   which new tiers and rules a node enforces by itself until then
package live
