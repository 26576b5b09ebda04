// Package layers has no code. Its test has a table of which package may import which, with the
// reasons, and checks every package against it.
package layers
