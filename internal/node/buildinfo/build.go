package buildinfo

import (
	"runtime"
	"runtime/debug"
)

// Build describes this binary.
type Build struct {
	Version  string `json:"version"`
	Revision string `json:"revision,omitempty"` // the git commit; ends in -dirty if there were changes
	Date     string `json:"date,omitempty"`     // the date of the commit, so that builds are reproducible
	Go       string `json:"go"`
	Platform string `json:"platform"`
}

// Read returns the description of this binary.
func Read() Build {
	b := Build{Version: Version(), Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return b
	}
	dirty := ""
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			b.Revision = s.Value
		case s.Key == "vcs.time":
			b.Date = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			dirty = "-dirty"
		}
	}
	if b.Revision != "" {
		b.Revision += dirty
	}
	return b
}
