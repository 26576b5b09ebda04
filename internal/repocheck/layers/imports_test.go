package layers

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

// covers reports whether a folder is one of the patterns, or below one that ends in /...
func covers(patterns []string, folder string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool {
		below, all := strings.CutSuffix(p, "/...")
		return folder == below || all && strings.HasPrefix(folder, below+"/")
	})
}

// badImports returns the imports of s that the lists forbid, with the reasons.
func badImports(s source) []string {
	var bad []string
	for _, imported := range s.imports {
		if problem := checkImport(s, imported); problem != "" {
			bad = append(bad, fmt.Sprintf("%s imports %s: %s", s.name, imported, problem))
		}
	}
	return bad
}

func checkImport(s source, imported string) string {
	switch {
	case imported == module || strings.HasPrefix(imported, module+"/"):
		return checkOwnImport(s, folderOf(imported))
	case !strings.Contains(strings.Split(imported, "/")[0], "."):
		return "" // the standard library
	}
	if why, only := standardOnly[s.folder]; only && !s.test {
		return "only the standard library is allowed here: " + why
	}
	return checkModule(s, imported)
}

func folderOf(imported string) string {
	return path.Join(root, strings.TrimPrefix(strings.TrimPrefix(imported, module), "/"))
}

// checkOwnImport checks imports of our own packages. A test may import any of them.
func checkOwnImport(s source, imported string) string {
	if s.test {
		return ""
	}
	if covers(testOnly, imported) && !covers(testOnly, s.folder) {
		return "it is for tests"
	}
	for _, b := range bans {
		if covers(b.folders, s.folder) && covers(b.imports, imported) {
			return "that is forbidden, because " + b.why
		}
	}
	return ""
}

// checkModule checks imports of other modules. Tests may import any module in the table,
// because their code is in no binary.
func checkModule(s source, imported string) string {
	name := moduleOf(slices.Collect(maps.Keys(dependencies)), imported)
	d := dependencies[name]
	switch {
	case s.test && (name != "" || moduleOf(testDependencies, imported) != ""):
		return ""
	case name == "":
		return "the dependency is not in the table; add it with its reason"
	case !covers(d.folders, s.folder):
		return fmt.Sprintf("only %s may: %s", strings.Join(d.folders, ", "), d.why)
	}
	return ""
}

// moduleOf returns the module to which an imported package belongs.
func moduleOf(modules []string, imported string) string {
	for _, m := range modules {
		if imported == m || strings.HasPrefix(imported, m+"/") {
			return m
		}
	}
	return ""
}
