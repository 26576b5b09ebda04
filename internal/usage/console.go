package usage

// A Console is a View that also finds, reports and resets the usage of customers.
//
// View lacks these methods because a node has a View, and the linker keeps every exported method of every type that an
// interface can reach. So a node must not store a Console, or all programs that embed a node grow by about 600 kB.
type Console struct{ *View }
