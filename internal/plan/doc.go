// Package plan answers from past traffic what a limit would have done, and which limits would have fitted.
//
//	traffic  the requests of some logs, sorted by time
//	warnings signs that the logs were misread
//	keys     finds the keys that a report has to hide
//	replay   has the real rules and counters decide them, in virtual time
//	tally    counts the verdicts
//	ledger   the same requests, sorted by counter: so that one client after the other is looked at, in little memory
//	study    what other limits would have done to the clients of a rule
//	routes   finds the routes that are worth a rule
//	propose  limits that spare all but the busiest clients
//	demand   what one client needs of each algorithm
package plan
