package settings

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules/document"
)

// fromIdentity reads the only setting that is not a plain value, and records the places of its parts.
func (l *loader) fromIdentity(file string, v *document.Value) error {
	if v.Kind == document.Null {
		return nil // use the default, as for all settings
	}
	if v.Kind != document.Mapping {
		return fmt.Errorf("%s: identity: must be a mapping, such as `key: [ip]`", at(file, v.At))
	}
	var names []string
	var targets []any
	for field, value := range reflect.ValueOf(&l.settings.Identity).Elem().Fields() {
		if name := field.Tag.Get("yaml"); name != "-" {
			names = append(names, name)
			targets = append(targets, value.Addr().Interface())
		}
	}
	for _, m := range v.Members {
		i := slices.Index(names, m.Key)
		if i < 0 {
			return fmt.Errorf("%s: identity: unknown field %q; expected one of: %s", at(file, m.At), m.Key, strings.Join(names, ", "))
		}
		if err := setIdentityPart(targets[i], m.Value); err != nil {
			return fmt.Errorf("%s: identity: %s: %w", at(file, m.Value.At), m.Key, err)
		}
	}
	l.recordPlaces(file, "identity", v)
	return nil
}

// setIdentityPart accepts the same spellings as other settings have.
func setIdentityPart(target any, v *document.Value) (err error) {
	if v.Kind == document.Null {
		return nil
	}
	switch target := target.(type) {
	case *string:
		*target, err = scalar(v)
	case *int:
		*target, err = wholeNumber(v)
	case *[]string:
		*target, err = identityList(v)
	case *map[string]string:
		if v.Kind != document.Mapping {
			return errors.New("must be a mapping, such as `org: header:X-Org`")
		}
		*target = map[string]string{}
		for _, m := range v.Members {
			if (*target)[m.Key], err = scalar(m.Value); err != nil {
				return fmt.Errorf("%s: %w", m.Key, err)
			}
		}
	}
	return err
}

func wholeNumber(v *document.Value) (int, error) {
	if n, ok := v.AsInt(); ok {
		return int(n), nil
	}
	n, err := strconv.Atoi(v.Text) // 056 is not octal
	if err != nil {
		return 0, fmt.Errorf("%s is not a whole number", v.Describe())
	}
	return n, nil
}

// identityList returns the items of a list, which may also be written as one text with commas. It leaves v a list, so
// that each item has a place.
func identityList(v *document.Value) ([]string, error) {
	if v.Kind == document.Text {
		v.Kind = document.List
		for part := range strings.SplitSeq(v.Text, ",") {
			if part = strings.TrimSpace(part); part != "" {
				v.Items = append(v.Items, &document.Value{Kind: document.Text, At: v.At, Text: part})
			}
		}
	}
	for _, item := range v.Items {
		if pair := item.Members; len(pair) == 1 && pair[0].Value.Kind == document.Text { // YAML takes header: NAME for a mapping
			*item = document.Value{Kind: document.Text, At: item.At, Text: pair[0].Key + ":" + pair[0].Value.Text}
		}
	}
	list, err := scalars(v)
	if err != nil {
		return nil, err
	}
	return append([]string{}, list...), nil // an empty list is not the default
}

// recordPlaces records the place of each part of v, by its path.
func (l *loader) recordPlaces(file, path string, v *document.Value) {
	l.settings.Origins[path] = at(file, v.At) + ": " + path
	for _, m := range v.Members {
		l.recordPlaces(file, path+"."+m.Key, m.Value)
	}
	for i, item := range v.Items {
		l.recordPlaces(file, fmt.Sprintf("%s[%d]", path, i), item)
	}
}
