package limit

import (
	"slices"
	"strconv"
)

// nameOf returns the name of a constant, or "" if it has none.
func nameOf[T ~uint8](value T, names []string) string {
	if int(value) >= len(names) {
		return ""
	}
	return names[value]
}

// parseName returns the constant with the name. Its error names the field and the choices.
func parseName[T ~uint8](name string, names []string, field, choices string) (T, error) {
	value := slices.Index(names, name)
	if value < 0 || name == "" {
		return 0, &SpecError{field, strconv.Quote(name) + " is unknown; use " + choices}
	}
	return T(value), nil
}
