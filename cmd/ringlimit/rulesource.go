package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/ringlimit/ringlimit/rules"
)

// ruleSource is a rule file, or a folder with files of Envoy's rate limit service.
type ruleSource struct {
	name   string
	folder *folderOptions // nil: a folder is refused, as which Docker mounts a file that is missing
	alone  bool           // the list of regions is left out, so that this cluster has the whole of each limit
}

type folderOptions struct {
	merge    bool // see rules.ParseDomains
	dotFiles bool // files are read although their names begin with a dot

	// These are for the runtime directory of Envoy's service; see readRuntime.
	namesakes bool // config.yaml and the like are read beside the directory config
	awaited   bool // the directory has never been there, which is no error
}

// Bounds on a folder, which may be the wrong one, or have a link to itself.
const (
	maxFolderBytes = 16 * rules.MaxFileBytes
	maxFolderDepth = 16
)

// ruleText is what a source had at one time.
type ruleText struct {
	files  []rules.File
	folder bool
	bytes  int
}

func (s ruleSource) load() (*rules.Set, error) {
	text, err := s.read()
	if err != nil {
		return nil, err
	}
	return s.parse(text)
}

func (s ruleSource) read() (*ruleText, error) {
	if s.folder != nil && (s.folder.namesakes || s.folder.awaited) {
		return s.readRuntime()
	}
	text := new(ruleText)
	return text, s.add(text, s.name, 0)
}

// add reads a file, or all that a folder has, sorted by name. It follows links: a mounted ConfigMap
// consists of them, and has the same files once more under names that begin with two dots.
func (s ruleSource) add(text *ruleText, name string, depth int) error {
	if depth > maxFolderDepth || text.bytes > maxFolderBytes {
		return fmt.Errorf("%s: has more than %d levels or %d bytes; want a folder with nothing but files of limits", s.name, maxFolderDepth, maxFolderBytes)
	}
	if info, err := os.Stat(name); err != nil || !info.IsDir() || s.folder == nil {
		data, err := readBounded(name, rules.MaxFileBytes)
		text.files, text.bytes = append(text.files, rules.File{Name: name, Data: data}), text.bytes+len(data)
		return err
	}
	text.folder = true
	entries, err := os.ReadDir(name)
	dangling := ""
	for _, e := range entries {
		hidden := strings.HasPrefix(e.Name(), "..") || !s.folder.dotFiles && strings.HasPrefix(e.Name(), ".")
		path := filepath.Join(name, e.Name())
		switch {
		case hidden || err != nil:
		case isDanglingLink(path):
			dangling = path
		default:
			err = s.add(text, path, depth+1)
		}
	}
	if err == nil && dangling != "" && len(text.files) == 0 && depth == 0 { // a lost volume must not remove all limits
		return fmt.Errorf("%s: is a link that leads nowhere, and there is no other file", dangling)
	}
	return err
}

func (s ruleSource) parse(text *ruleText) (*rules.Set, error) {
	if text.folder {
		return rules.ParseDomains(text.files, s.folder.merge)
	}
	set, err := rules.Parse(s.name, text.files[0].Data)
	if err == nil && s.alone && set.Regions() != nil {
		set, _ = set.WithLenient(map[rules.EntityName][]byte{{Kind: rules.RegionsEntity, Name: rules.RegionList}: nil})
	}
	return set, err
}

func (t *ruleText) sum() [sha256.Size]byte {
	h := sha256.New()
	for _, f := range t.files {
		fmt.Fprintf(h, "%q %d\n", f.Name, len(f.Data))
		h.Write(f.Data)
	}
	return [sha256.Size]byte(h.Sum(nil))
}
