// Package schema is the rule language. It turns rule files and request bodies into checked data and canonical JSON, or
// into a list of problems with their lines and fields. Package document parses the YAML or JSON for it, and package
// rules compiles its results to match requests.
//
// An entity is the unit in which rules are written and replicated: a tier, a client, an account, an Envoy domain, the
// list of regions, or one entry of the list blocked or exempt. These operations read entities and their parts:
//
//   - [ReadFile] and [ReadDomainFiles] read files, and hand each [Entity] to a [Builder] as soon as it is checked.
//   - [ReadBody] reads the stored body of one entity.
//   - [CanonicalBody] and [TierChange.Read] check the body of a PUT request, and return what to store.
//   - [ReadRule] reads a single [Rule].
//   - [ReadListRequest], [ReadBlockChange] and [ListEntryFor] read changes to the lists.
//
// The table in fields.go describes each field of a rule once: how to read it, and whether it is inherited,
// overridable or allowed in an unlimited rule. Start there to add a field, and add it to [NewFields].
//
// All operations use a reader, which collects every problem instead of stopping at the first. While an entity or
// rule is being read, it is a draft: the result so far, and the position of each field for messages. Drafts stay
// inside the package.
//
// Nodes compare hashes of the canonical JSON, so the bytes for an existing rule must never change.
package schema
