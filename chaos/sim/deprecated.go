package sim

// Reinstall is the same as [Restart].
//
// Deprecated: It installed version 0.2.0, and nodes no longer run beside that version.
func Reinstall(w *world) { Restart(w) }

// Rollback stops all nodes, and starts them again.
//
// Deprecated: It first installed version 0.2.0 on some nodes, and nodes no longer run beside that version.
func Rollback(w *world) { blackout{}.happen(w) }
