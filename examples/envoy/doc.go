// Package envoy has configurations of Envoy that ask ringlimit by its rate limit protocol, and tests
// that run them.
package envoy
