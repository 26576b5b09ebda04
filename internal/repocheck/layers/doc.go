// Package layers has no code. Its tests check all imports against the diagram in docs/architecture.md, and against short
// lists of forbidden imports and of who may use which library.
package layers
