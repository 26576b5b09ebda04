//go:build !race

package longtest

// raceEnabled reports whether this build has the race detector.
const raceEnabled = false
