package status

// IncompleteError means that a listing or a backup may lack counters, because nodes are down or cannot be reached.
type IncompleteError struct{ Reason string }

func (e *IncompleteError) Error() string { return "counters may be missing: " + e.Reason }
