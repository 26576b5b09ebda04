// Package conformance has no code. Its tests check that the adapters for Gin, Echo, Fiber and Connect, and the
// gRPC interceptors, limit requests in the same way as the middleware for net/http.
package conformance
