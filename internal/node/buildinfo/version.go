// Package buildinfo says which version of this module runs.
package buildinfo

import "runtime/debug"

const module = "github.com/ringlimit/ringlimit"

// Unknown is the version of a program that does not contain one.
const Unknown = "unknown"

// Version returns the version of this module in the program: the release or the commit that it was
// built from, or (devel) if Go was not told. It is the same for the ringlimit command and for a
// program that embeds a node, whatever that program's own version is.
func Version() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return Unknown
	}
	return versionIn(info)
}

func versionIn(info *debug.BuildInfo) string {
	for _, m := range append(info.Deps, &info.Main) {
		if m.Path != module {
			continue
		}
		if m.Replace != nil { // the version beside it is that of the code that was replaced
			m = m.Replace
		}
		if m.Version == "" {
			return "(devel)"
		}
		return m.Version
	}
	return Unknown
}
