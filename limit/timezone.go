package limit

import (
	"fmt"
	"time"
)

// exampleTimezone is in every time zone database.
const exampleTimezone = "Europe/Berlin"

// checkTimezoneName returns an error unless load, which is [time.LoadLocation], knows the zone. This package does not
// import time/tzdata, because that would add 450 KB to every program.
func checkTimezoneName(name string, load func(string) (*time.Location, error)) *SpecError {
	if len(name) > maxTimezoneLen || name == "Local" { // "Local" could be different zones on different nodes
		return unknownTimezone(name)
	}
	if _, err := load(name); err == nil {
		return nil
	}
	if _, err := load(exampleTimezone); err == nil {
		return unknownTimezone(name)
	}
	return &SpecError{"timezone", fmt.Sprintf(`%q cannot be loaded, because this machine has no time zone database; add import _ "time/tzdata" to the program, or install the tzdata package`, name)}
}

func unknownTimezone(name string) *SpecError {
	return &SpecError{"timezone", fmt.Sprintf("%.64q is an unknown time zone; use an IANA time zone name, such as %s", name, exampleTimezone)}
}
