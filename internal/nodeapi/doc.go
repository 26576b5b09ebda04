// Package nodeapi has all that the server, the admin API and package limiter ask of a node. Package ringlimit offers a
// small part of it to programs.
package nodeapi
