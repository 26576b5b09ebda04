// Package rules compiles rule files into a [Set], which finds the limits that apply to a request. A
// Set is immutable and safe for concurrent use.
//
// [Parse] reads a rule file in YAML or JSON. It returns a Set, or an error that lists every problem
// with its line and field. [Set.With] returns a copy of a
// Set with some tiers and clients changed. [ParseDomains] reads the configuration files of Envoy's
// rate limit service. A Set stores those domains alongside its tiers and clients, and package
// descriptor matches requests against them.
//
// A Set also holds the lists blocked and exempt, the raises, and the former names of counters. Each has its own
// package; see [Set.Lists], [Set.Raises] and [Set.Renames].
//
// The rule language itself is read and checked by an internal package, schema. Some types here, such as
// [EntityName] and [Problem], are aliases of its types.
//
// [Set.Match] finds the limits of a request without allocating, in five steps:
//
//  1. Normalize the method and path as net/http.ServeMux does. If other servers would
//     interpret the path differently, repeat steps 3 to 5 for each interpretation.
//  2. Find the client entry for the request's key. If there is none, find the entry for the
//     smallest network that contains the request's IP address.
//  3. Search the precedence levels in order: the client's route rules, the client's other
//     rules, the tier's route rules, the tier's other rules, and the tier "default".
//  4. Order the matching rules of each level by priority, and then by the most specific pattern. A rule
//     replaces the later ones of its dimension (`by`), with the exceptions that [Set.Match] lists. Rules
//     that tie all apply. Shadow rules apply in addition to enforced rules and never replace them.
//  5. Derive the counter name of each rule that applies from the rule and the request's values.
package rules
