package history

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/ringlimit/ringlimit/internal/status"
)

// Hiding says which keys a history must not have.
type Hiding interface {
	// Logged returns a key, or the name that stands for it.
	Logged(key string) string
	// LoggedText replaces the keys in the description of a change.
	LoggedText(text string) string
}

// resetLine matches a line of a reset. Its second group has the values of the counter.
var resetLine = regexp.MustCompile(`^(reset .*? of )(".*")$`)

// withHiddenKeys returns the items without readable keys, and reports whether they had any. h may be nil.
func withHiddenKeys(items []Item, h Hiding) (hidden []Item, changed bool) {
	if h == nil {
		return items, false
	}
	for i := range items {
		item, hadKeys := items[i].withHiddenKeys(h)
		hidden = append(hidden, item)
		changed = changed || hadKeys
	}
	return hidden, changed
}

func (it *Item) withHiddenKeys(h Hiding) (hidden Item, changed bool) {
	isReadable := func(s status.Subject) bool { return s.Kind == status.KeySubject && h.Logged(s.Name) != s.Name }
	isUndescribed := it.Action == "" // it dates from version 0.5.0, and has no subjects
	isOfDomain := strings.Contains(it.Action, "the domain ")
	if !isUndescribed && !isOfDomain && !slices.ContainsFunc(it.Subjects, isReadable) {
		return *it, false
	}
	hidden = *it
	hidden.Subjects = slices.Clone(it.Subjects)
	for i, subject := range it.Subjects {
		if isReadable(subject) {
			hidden.Subjects[i].Name = h.Logged(subject.Name)
			whole := regexp.MustCompile(regexp.QuoteMeta(Customer(subject)) + `(:? |$)`)
			hidden.Action = whole.ReplaceAllString(hidden.Action, Customer(hidden.Subjects[i])+"${1}")
		}
	}
	if isOfDomain {
		hidden.Action = h.LoggedText(hidden.Action)
	}
	hidden.Lines = slices.Clone(it.Lines)
	for i, line := range it.Lines {
		if it.IsReset() {
			hidden.Lines[i] = it.hiddenResetLine(line, h)
		} else {
			hidden.Lines[i] = h.LoggedText(line)
		}
	}
	return hidden, slices.ContainsFunc(it.Subjects, isReadable) || hidden.Action != it.Action || !slices.Equal(hidden.Lines, it.Lines)
}

// hiddenResetLine hides the values that are keys, or all values if the item does not say which those are.
func (it *Item) hiddenResetLine(line string, h Hiding) string {
	parts := resetLine.FindStringSubmatch(line)
	if parts == nil {
		return line
	}
	text, _ := strconv.Unquote(parts[2]) // a line that cannot be read loses its values
	for _, subject := range it.Subjects {
		if subject.Kind == status.KeySubject {
			text = strings.ReplaceAll(", "+text+", ", ", "+subject.Name+", ", ", "+h.Logged(subject.Name)+", ")
			text = text[len(", ") : len(text)-len(", ")]
		}
	}
	if len(it.Subjects) == 0 {
		text = h.Logged(text)
	}
	return parts[1] + strconv.Quote(text)
}
