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

// badImports returns the imports of s that the table forbids, with the reasons.
func badImports(s source) []string {
	if _, known := layers[s.folder]; !known {
		return []string{fmt.Sprintf("%s: folder %s is not in the table of layers; add it with its reason", s.name, s.folder)}
	}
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

// checkOwnImport checks imports of our own packages. Tests must follow the table too: a test
// that needs a higher layer belongs there. The table has exceptions, and an external test may
// import the package that it tests.
func checkOwnImport(s source, imported string) string {
	l := layers[s.folder]
	switch {
	case s.folder == imported, s.test && (covers(everyTest, imported) || covers(testImports[s.folder].imports, imported)):
		return ""
	case !covers(l.imports, imported):
		return fmt.Sprintf("%s is no layer below %s: %s", imported, s.folder, l.why)
	case !s.test && covers(testOnly, imported):
		return "it is for tests"
	}
	return ""
}

// checkModule checks imports of other modules. Tests may import any module in the table,
// because their code is in no binary.
func checkModule(s source, imported string) string {
	dependency := moduleOf(slices.Collect(maps.Keys(dependencies)), imported)
	d := dependencies[dependency]
	switch {
	case s.test && (dependency != "" || moduleOf(testDependencies, imported) != ""):
		return ""
	case dependency == "":
		return "the dependency is not in the table; add it with its reason"
	case !covers(d.imports, s.folder):
		return fmt.Sprintf("only %s may: %s", strings.Join(d.imports, ", "), d.why)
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
