// Package clients has a Python program that shows how to call a node with a generated gRPC client. Its test runs the
// program. For Node.js and Python applications, use the packages in sdk instead.
package clients
