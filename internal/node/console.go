package node

import "github.com/ringlimit/ringlimit/internal/usage"

// Console returns what finds, reports and resets the usage of customers on n. It is a function and not a method, so
// that only the programs that call it link that code; see [usage.Console].
func Console(n *Node) usage.Console { return usage.Console{View: n.View} }
