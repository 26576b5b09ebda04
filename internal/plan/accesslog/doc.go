// Package accesslog reads the access logs of web servers and load balancers as requests.
//
// From a file to its lines:
//
//	read       reads files, and parses their chunks in parallel
//	open       compression, archives and encodings
//	flatten    turns indented JSON and JSON arrays into JSON lines
//	chunk      cuts a file into chunks of lines
//
// From a line to its fields:
//
//	parser     finds the wrappers and the format of a line
//	wrapper    the prefixes of Kubernetes, syslog and similar tools
//	ambiguity  tells a prefix from a key at the start of a line
//	formats    the built-in text formats
//	pasted     finds a pattern in a server's configuration
//	variables  the pattern syntax of nginx, Apache, Envoy and HAProxy
//	pattern    compiles a pattern
//	match      matches a line against a pattern
//	json       JSON lines
//	table      CSV and W3C logs
//
// From fields to a request:
//
//	names      what servers call their fields
//	fields     gives each field its roles
//	values     picks the best value for each role
//	request    builds and encodes a Request
//	client     keys, addresses and forwarded lists
//	times      timestamps
//	duration   durations and their units
//
// What the user is told:
//
//	summary    what was read, and what was skipped
//	explain    why a file cannot be read
package accesslog
