package nodeapi

import "github.com/ringlimit/ringlimit/internal/rules"

// Listing reports whether a request is blocked or exempt now, by which entry, and until when. It charges
// nothing and contacts no other node. The request needs no key.
func (n *Node) Listing(req Request) rules.Listing { return n.node.Listing(req) }

// CheckLists answers a request that is blocked or exempt as [Node.Check] does, and reports whether it is. The
// middleware calls it for requests without a key.
func (n *Node) CheckLists(req Request) (v Verdict, listed bool) { return n.node.CheckLists(req) }

// ListEntry returns an entry of blocked or exempt, and its entity tag. It returns false if there is no such
// entry. The name's Kind is [rules.BlockedEntity] or [rules.ExemptEntity]; [rules.ListEntry] describes its Name.
func (n *Node) ListEntry(name rules.EntityName) (body []byte, etag string, ok bool) {
	return n.node.ListEntry(name)
}

// Bans returns the active bans of an entry of blocked: the one that was made by hand, one for each published list that
// has the entry, and that of the configured rules. See [Node.ListEntry] for the name.
func (n *Node) Bans(name rules.EntityName) []rules.Ban { return n.node.Bans(name) }

// PutListEntry adds or replaces an entry of blocked or exempt. The body is {} or has the fields until, reason and
// secret. See [Node.ListEntry] for the name, and [Node.PutLimits] for when the change takes effect.
func (n *Node) PutListEntry(name rules.EntityName, body []byte, p Precondition) (Written, error) {
	w, err := n.node.PutListEntry(name, body, p)
	return Written(w), err
}

// DeleteListEntry deletes an entry of blocked or exempt; see [Node.PutListEntry]. If both PutListEntry and the
// configured rules have written the entry, the configured one remains, and the result has it in Is. A repeated
// call then returns [ErrNotFound], unless p.IfMatch has the entity tag of the configured entry. The bans of published
// lists always remain; see [Node.ChangeBlocks].
func (n *Node) DeleteListEntry(name rules.EntityName, p Precondition) (Written, error) {
	w, err := n.node.DeleteListEntry(name, p)
	return Written(w), err
}

// ChangedBlocks is the result of [Node.ChangeBlocks].
type ChangedBlocks struct {
	Counts rules.BlockCounts
	Reason string // of the change

	DryRun   bool
	Examples rules.BlockExamples // only in a dry run
	Lockouts []rules.Lockout     // the added networks that may deny the operator's own traffic

	Confirmation
}

// ChangeBlocks blocks or unblocks many addresses and networks, all or none. The body is the JSON form of a
// [rules.BlockChange]. It never lifts an entry of the configured rules. The channel may be nil; see
// [Precondition].Abandoned.
func (n *Node) ChangeBlocks(body []byte, abandoned <-chan struct{}) (ChangedBlocks, error) {
	return n.ChangeBlocksAs("", body, abandoned)
}

// ChangeBlocksAs is [Node.ChangeBlocks] with an author for the history; see [Precondition].Author.
func (n *Node) ChangeBlocksAs(author string, body []byte, abandoned <-chan struct{}) (ChangedBlocks, error) {
	changed, err := n.node.ChangeBlocks(author, body, abandoned)
	return ChangedBlocks(changed), err
}
