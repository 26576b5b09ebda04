package stats

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
)

// A Mogrifier renames the metrics that match a pattern, and tags them, before they go to DogStatsD. In Name and
// in the values of Tags, $1 stands for the pattern's first group, and so on.
type Mogrifier struct {
	Pattern *regexp.Regexp
	Name    string
	Tags    map[string]string
}

var groupReference = regexp.MustCompile(`\$\d+`)

// mogrify applies the first mogrifier that matches the name. Tags have the form "name:value".
func mogrify(mogrifiers []Mogrifier, name string) (newName string, tags []string) {
	for _, m := range mogrifiers {
		groups := m.Pattern.FindStringSubmatch(name)
		if groups == nil {
			continue
		}
		for _, tag := range slices.Sorted(maps.Keys(m.Tags)) {
			tags = append(tags, datadogTag(tag, expand(m.Tags[tag], groups)))
		}
		return clean(expand(m.Name, groups)), tags
	}
	return name, nil
}

// expand replaces references to groups. Unlike Regexp.Expand, it reads "$1_total" as group 1 and "_total".
func expand(template string, groups []string) string {
	return groupReference.ReplaceAllStringFunc(template, func(reference string) string {
		n, err := strconv.Atoi(reference[1:])
		if err != nil || n >= len(groups) {
			return reference
		}
		return groups[n]
	})
}
