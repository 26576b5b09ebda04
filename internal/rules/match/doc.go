// Package match turns a request into the limits that apply to it. A [Table] holds the compiled rules, and an [Editor]
// derives one Table from another. The package knows neither the bans nor how rules are stored.
//
// [Table.Match] finds the limits of a request without allocating, in five steps:
//
//  1. Normalize the method and path as net/http.ServeMux does. If other servers would
//     interpret the path differently, repeat steps 3 to 5 for each interpretation.
//  2. Find the client entry for the request's key. If there is none, find the entry for the
//     smallest network that contains the request's IP address.
//  3. Search the precedence levels in order: the client's route rules, the client's other
//     rules, the tier's route rules, the tier's other rules, and the tier "default".
//  4. Order the matching rules of each level by priority, and then by the most specific pattern. A rule
//     replaces the later ones of its dimension (`by`), with the exceptions that [Table.Match] lists. Rules
//     that tie all apply. Shadow rules apply in addition to enforced rules and never replace them.
//  5. Derive the counter name of each rule that applies from the rule and the request's values.
package match
