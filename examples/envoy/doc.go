// Package envoy has a configuration of Envoy that asks ringlimit by its rate limit protocol, and tests
// that run it.
package envoy
