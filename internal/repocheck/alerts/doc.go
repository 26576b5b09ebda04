// Package alerts has no code. Its test checks that each problem that the status reports, and each warning or error in the
// log, has a Prometheus alert or a reason for having none. The file testdata/problems.txt has that list.
package alerts
