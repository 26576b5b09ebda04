//go:build race

package bubble

// raceEnabled reports whether this build has the race detector.
const raceEnabled = true
