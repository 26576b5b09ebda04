package main

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
)

// addRuntime lists the files that Envoy's service reads with RUNTIME_WATCH_ROOT, which is its default. The service
// turns each path into a name with dots, and takes all names that begin with "config.". So config.yaml counts as
// well as config/shop.yaml, and neither has to exist.
//
// It is an error if the directory or everything disappears, so that a lost volume removes no limits.
func (s ruleSource) addRuntime(list *listing) error {
	var paths []string
	_, missing := os.Stat(s.name)
	if !errors.Is(missing, fs.ErrNotExist) {
		s.folder.existed = true
		paths = append(paths, s.name)
	} else if s.folder.existed {
		return missing
	}
	if s.folder.namesakes {
		paths = append(paths, namesakes(s.name)...)
	}
	list.folder = true
	switch {
	case len(paths) > 0:
		s.folder.awaited = false
	case !s.folder.awaited:
		return missing
	}
	for _, path := range paths {
		if err := s.add(list, path, 0); err != nil {
			return err
		}
	}
	return nil
}

// skipBadNamesakes restricts the source to its directory if the directory has valid limits by itself, but not
// together with what lies beside it. So a backup such as config.bak does not keep a replica from starting.
func (s ruleSource) skipBadNamesakes(log *slog.Logger) {
	beside := namesakes(s.name)
	if !s.folder.namesakes || len(beside) == 0 {
		return
	}
	_, problem := s.load()
	if problem == nil {
		return
	}
	directory := ruleSource{name: s.name, folder: &folderOptions{merge: s.folder.merge, dotFiles: s.folder.dotFiles}}
	set, err := directory.load()
	if err != nil || set.Empty() {
		return
	}
	s.folder.namesakes = false
	log.Error("the files beside the directory of limits cannot be used, and are ignored until a restart",
		"files", strings.Join(beside, ","), "problem", problems(problem)[0])
}

// namesakes returns the paths that consist of this one, a dot and more, in sorted order.
func namesakes(path string) (paths []string) {
	parent, name := filepath.Split(path)
	entries, _ := os.ReadDir(filepath.Clean(parent)) // a directory that cannot be listed shows none
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), name+".") {
			paths = append(paths, parent+e.Name())
		}
	}
	return paths
}

// isDanglingLink reports whether path is a link that leads nowhere, such as the lock file of an editor.
func isDanglingLink(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}
