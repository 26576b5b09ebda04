package engine

// These are for the tests that import package usage, which imports this package.
var (
	NewEngine     = newEngine
	LoginLimit    = loginLimit
	ExpectRefusal = expectRefusal
)

func (e *Engine) RefuseCallerLimits() { e.cfg.NoCallerLimits = true }
