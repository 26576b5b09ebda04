package admission

// checkStack is a frame size that makes Go choose a stack of 16 KiB. A check over gRPC uses 7 to 10 KiB.
const checkStack = 8 << 10

// GrowStack gives the calling goroutine all the stack that a check needs. Call it first in the handler of a unary call.
// It costs nothing if the stack is large enough already.
//
// Queued calls occupy all of gRPC's workers, so on an overloaded node almost every call gets a new goroutine with a small
// stack. Go doubles a stack by copying it, at a cost for each frame. If that happened on demand, deep inside the check, it
// would take over a tenth of the node's CPU time. Here the stack has only a few frames.
func GrowStack() { largeFrame(false) }

// largeFrame makes its caller's stack grow on entry. The array is in a branch that never runs, so it is not cleared.
//
//go:noinline
func largeFrame(use bool) {
	if use {
		var frame [checkStack]byte
		keepOnStack(&frame)
	}
}

// keepOnStack prevents the compiler from removing an unused array.
//
//go:noinline
func keepOnStack(*[checkStack]byte) {}
