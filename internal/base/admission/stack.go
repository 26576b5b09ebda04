package admission

// stackReserve is roughly the extra stack that a request needs once it leaves the queue.
const stackReserve = 2 << 10

// awaitTurn waits for a ticket, and occupies stackReserve bytes of stack meanwhile.
//
// Go sizes the stack of a new goroutine by the average stack use at the last garbage collection. On an
// overloaded node, most goroutines are waiting here, and gRPC starts a new goroutine for almost every
// call. Without the reserve, each of them would start with too small a stack, and would have to copy it.
//
//go:noinline
func (w *waiter) awaitTurn() Ticket {
	var reserve [stackReserve]byte
	keepOnStack(&reserve)
	return <-w.turn
}

// keepOnStack prevents the compiler from removing an unused array.
//
//go:noinline
func keepOnStack(*[stackReserve]byte) {}
