package rulefile

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/ringlimit/ringlimit/internal/customer/hiding"
	"github.com/ringlimit/ringlimit/internal/files/textfile"
	"github.com/ringlimit/ringlimit/internal/files/watch"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/upgrade"
)

// Source is a rule file, or a folder with files of Envoy's rate limit service.
type Source struct {
	Name string
	// Folder says how to read a folder. If it is nil a folder is refused, because Docker mounts a missing file as one.
	Folder *Folder
	// IgnoreRegions drops the list of regions, so that this cluster has the whole of each limit.
	IgnoreRegions bool
	// HideKeys leaves the clients' keys out of errors and warnings, because they may be credentials.
	HideKeys bool
}

// Folder says how to read a folder of rule files.
type Folder struct {
	Merge    bool // several files may have the same domain; see rules.ParseDomains
	DotFiles bool // read files whose names begin with a dot

	// The remaining fields are for the runtime directory of Envoy's service; see addRuntime.
	Siblings bool // beside the folder config, also read config.yaml and the like
	Optional bool // the folder may be missing; reading clears this once the folder or a sibling exists
	existed  bool // the folder itself has existed
}

// Bounds on a folder, which may be the wrong one, or have a link to itself.
const (
	maxFolderBytes = 96 << 20
	maxFolderFiles = 50_000 // directories and hidden files included
	maxFolderDepth = 16
)

// content is the text of a source at one time.
type content struct {
	files  []rules.File
	folder bool
}

// listing names the files of a source.
type listing struct {
	names   []string
	folder  bool
	entries int               // in all directories together
	bytes   int64             // in all files together
	stamp   [sha256.Size]byte // changes with the name, size or time of any file
}

// Load reads and parses the rules.
func (s Source) Load() (*rules.Set, error) {
	text, err := s.read()
	if err != nil {
		return nil, err
	}
	return s.parse(text)
}

func (s Source) read() (*content, error) {
	list, err := s.list()
	if err != nil {
		return nil, err
	}
	limit := rules.MaxSourceBytes
	if list.folder {
		limit = rules.MaxDomainFileBytes
	}
	text, size := &content{folder: list.folder}, 0
	for _, name := range list.names {
		data, err := textfile.ReadFile(name, limit)
		if err != nil {
			return nil, err
		}
		size += len(data)
		if list.folder && size > maxFolderBytes { // files may have grown, or have no size
			return nil, s.tooLarge()
		}
		text.files = append(text.files, rules.File{Name: name, Data: data})
	}
	return text, nil
}

// list finds the files of the source and checks the bounds on a folder, without reading a file.
func (s Source) list() (*listing, error) {
	list := new(listing)
	if s.Folder != nil && (s.Folder.Siblings || s.Folder.Optional) {
		return list, s.addRuntime(list)
	}
	return list, s.add(list, s.Name, 0)
}

// add lists a file, or everything in a folder, sorted by name. It follows links: a mounted ConfigMap
// consists of them, and has the same files once more under names that begin with two dots.
func (s Source) add(list *listing, name string, depth int) error {
	info, err := os.Stat(name)
	switch {
	case err != nil:
		list.names = append(list.names, name)
		return nil //nolint:nilerr // reading the file says what is wrong
	case info.IsDir() && s.Folder != nil:
		return s.addFolder(list, name, depth)
	}
	list.names = append(list.names, name)
	list.bytes += info.Size()
	list.stamp = sha256.Sum256(fmt.Appendf(nil, "%x %q %d %d", list.stamp, name, info.Size(), info.ModTime().UnixNano()))
	if list.folder && list.bytes > maxFolderBytes {
		return s.tooLarge()
	}
	return nil
}

func (s Source) addFolder(list *listing, name string, depth int) error {
	entries, err := textfile.ReadDir(name, maxFolderFiles)
	if err != nil {
		return err
	}
	list.folder = true
	list.entries += len(entries)
	if list.entries > maxFolderFiles || depth >= maxFolderDepth && len(entries) > 0 {
		return s.tooLarge()
	}
	dangling := ""
	for _, entry := range entries {
		if strings.HasPrefix(entry, "..") || !s.Folder.DotFiles && strings.HasPrefix(entry, ".") {
			continue
		}
		path := filepath.Join(name, entry)
		if isDanglingLink(path) {
			dangling = path
		} else if err := s.add(list, path, depth+1); err != nil {
			return err
		}
	}
	if dangling != "" && len(list.names) == 0 && depth == 0 { // a lost volume must not remove all limits
		return fmt.Errorf("%s: is a broken link, and there is no other file", dangling)
	}
	return nil
}

func (s Source) tooLarge() error {
	return fmt.Errorf("%s: has more than %d levels, %d files or %d bytes; want a directory that contains only limit files", s.Name, maxFolderDepth, maxFolderFiles, maxFolderBytes)
}

func (s Source) parse(text *content) (*rules.Set, error) {
	if text.folder {
		return rules.ParseDomains(text.files, s.Folder.Merge, upgrade.Measure)
	}
	set, err := rules.ParseToStore(s.Name, text.files[0].Data, upgrade.Measure)
	if err == nil && s.IgnoreRegions {
		set = WithoutRegions(set)
	}
	return set, s.withoutKeys(err)
}

// withoutKeys applies HideKeys to an error.
func (s Source) withoutKeys(err error) error {
	if bad, ok := errors.AsType[*rules.Error](err); ok && s.HideKeys {
		return hiding.Problems(bad)
	}
	return err
}

// WithoutRegions returns the set without its list of regions.
func WithoutRegions(set *rules.Set) *rules.Set {
	if set.Regions() == nil {
		return set
	}
	set, _ = set.WithLenient(map[rules.EntityName][]byte{{Kind: rules.RegionsEntity, Name: rules.RegionList}: nil})
	return set
}

func (c *content) sum() watch.Sum {
	var parts [][]byte
	for _, f := range c.files {
		parts = append(parts, []byte(f.Name), f.Data)
	}
	return watch.Hash(parts...)
}
