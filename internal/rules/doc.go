// Package rules compiles rule files into a [Set], the snapshot by which requests are decided. A
// Set is immutable and safe for concurrent use.
//
// [Parse] reads a rule file in YAML or JSON. It returns a Set, or an error that lists every problem
// with its line and field. [Set.With] returns a copy of a
// Set with some tiers and clients changed. [ParseDomains] reads the configuration files of Envoy's
// rate limit service. A Set stores those domains alongside its tiers and clients, and package
// descriptor matches requests against them.
//
// A Set has two parts. Its [match.Table] finds the limits of a request, with their raises and former names, and
// [Set.Lists] finds its bans and exemptions. Most tests of a Set are in package match.
//
// The rule language itself is read and checked by an internal package, schema. Some types here, such as
// [EntityName] and [Problem], are aliases of its types.
package rules
