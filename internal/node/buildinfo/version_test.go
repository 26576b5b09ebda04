package buildinfo

import (
	"runtime/debug"
	"testing"
)

func TestVersion(t *testing.T) {
	other := debug.Module{Path: "example.com/gateway", Version: "v7.0.0"}
	for name, test := range map[string]struct {
		info debug.BuildInfo
		want string
	}{
		"the command":                {debug.BuildInfo{Main: debug.Module{Path: module, Version: "v1.2.3"}, Deps: []*debug.Module{&other}}, "v1.2.3"},
		"an embedded node":           {debug.BuildInfo{Main: other, Deps: []*debug.Module{{Path: module, Version: "v1.2.3"}}}, "v1.2.3"},
		"embedded from a folder":     {debug.BuildInfo{Main: other, Deps: []*debug.Module{{Path: module, Version: "v1.2.3", Replace: &debug.Module{Path: "../ringlimit"}}}}, "(devel)"},
		"built without git":          {debug.BuildInfo{Main: debug.Module{Path: module, Version: "(devel)"}}, "(devel)"},
		"copied into another module": {debug.BuildInfo{Main: other}, Unknown},
	} {
		if got := versionIn(&test.info); got != test.want {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}
