// Package defaultmux has only a test. It checks that the public packages add no routes to the default mux, which a
// program may serve to anyone.
package defaultmux
