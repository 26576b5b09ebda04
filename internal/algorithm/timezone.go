package algorithm

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// exampleTimezone is in every time zone database.
const exampleTimezone = "Europe/Berlin"

// maxZones bounds a zoneCache. There are only some 600 zones, but their names have many spellings.
const maxZones = 4096

type zoneCache map[string]*time.Location

// zoneCaches lets rules share their time zones. A zone takes kilobytes and is read from a file, and each customer may
// have a rule of its own.
var zoneCaches = sync.Pool{New: func() any { return zoneCache{} }}

// loadZone is like [time.LoadLocation], but usually returns the same zone as the previous call with that name.
func loadZone(name string) (*time.Location, error) {
	cache := zoneCaches.Get().(zoneCache)
	defer zoneCaches.Put(cache)
	if zone := cache[name]; zone != nil {
		return zone, nil
	}

	name = strings.Clone(name) // it may be part of a large message
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, err
	}
	if len(cache) == maxZones {
		clear(cache)
	}
	cache[name] = zone
	return zone, nil
}

// checkTimezoneName returns an error unless load, which is loadZone, knows the zone. This package does not
// import time/tzdata, because that would add 450 KB to every program.
func checkTimezoneName(name string, load func(string) (*time.Location, error)) *limit.SpecError {
	if len(name) > maxTimezoneLen || name == "Local" { // "Local" could be different zones on different nodes
		return unknownTimezone(name)
	}
	if _, err := load(name); err == nil {
		return nil
	}
	if _, err := load(exampleTimezone); err == nil {
		return unknownTimezone(name)
	}
	return &limit.SpecError{Field: "timezone", Problem: fmt.Sprintf(`%q cannot be loaded, because this machine has no time zone database; add import _ "time/tzdata" to the program, or install the tzdata package`, name)}
}

func unknownTimezone(name string) *limit.SpecError {
	return &limit.SpecError{Field: "timezone", Problem: fmt.Sprintf("%.64q is an unknown time zone; use an IANA time zone name, such as %s", name, exampleTimezone)}
}
