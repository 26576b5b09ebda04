// Package document turns the text of files and request bodies, in YAML or JSON, into trees of values
// that know their positions. It checks syntax and size. What the values mean is up to its callers.
//
// [ParseJSON] reads a request body, and [ParseYAML] a small file. A [File] reads a rule file entry by entry.
// A [DomainReader] reads the files of Envoy's rate limit service, which may use all of YAML.
package document
