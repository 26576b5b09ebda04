// Package upgrade has the formats that earlier releases have left in data directories and backups. Nothing on the path
// of a check imports it.
//
// A [Renamer] gives the counters of releases up to 0.8.0 their current names while they are read.
//
// # The packed form of rules
//
// [Pack] converts the canonical JSON of a tier, client or account to the form that nodes store and send, and [Unpack]
// converts it back. The packed form disguises four additions to the rule language, so that the releases before each
// addition could read it:
//
//   - `durability: disk` is spelled "\u0073ync", which JSON reads as sync.
//   - `durability: async` is spelled "\u0061uto", which JSON reads as auto.
//   - A temporary override inside a permanent one is spelled as the override of a rule that does not exist.
//   - The fields that version 0.3.0 added, and `by: [everyone]`, are encoded in white space after the JSON.
//
// A body that uses none of these is its own packed form. A backup has only the disguise of async.
//
// # The packed form is frozen
//
// Do not add a disguise, and do not change the bytes that [Pack] returns for any body. Pack has its own copies of
// the values that it needs from the rule language, so that a change to the language cannot change those bytes.
//
// The decoder must stay because data directories and backups contain the disguises. The encoder must stay too, even
// though no supported release needs a disguise to read the rules. The checksum of an entry is a hash of its packed
// form, and digests and ETags are made from that checksum. With other bytes, nodes of two releases would disagree
// about equal rules, and the ETags that clients have saved would stop matching. The size limits of the rules also
// count packed bytes.
//
// # Adding a field or a value
//
// Write it as ordinary JSON, and record the capability level that a node needs for it. The cluster then refuses a
// change that uses it until all members have that level. In docs/upgrading.md, tell operators to remove it from their
// rules before a rollback.
package upgrade
