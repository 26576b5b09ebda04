package accesslog

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Options say how to read lines. A field is named as in the log, ignoring case and punctuation.
// A header goes by its name, and a query parameter by arg_NAME.
type Options struct {
	Pattern      string         // in the syntax of nginx, Apache, Envoy or HAProxy; if empty, the format is detected
	Zone         *time.Location // for timestamps without a zone; nil means UTC
	TimeFormat   string         // in strftime syntax; if empty, common formats are recognized
	DurationUnit time.Duration  // for durations without a unit; if 0, the format must imply the unit
	SkipProxies  int            // how many addresses to skip at the end of a forwarded list

	// If one of these fields is not named, the usual names are tried.
	Time, Duration, Address, Method, Path, Status string

	Client     string // the field with the key; a line without a key counts by its address
	Cost, Tier string
	Attributes []Attribute
}

// Attribute is a value that rules may count by.
type Attribute struct{ Name, Field string }

// A role is what a field means.
const (
	roleTime        = iota
	roleDate        // completes a time of day
	roleKongStart   // better than roleTime, but only in Kong's logs
	roleShipperTime // @timestamp, for lines whose own time cannot be read
	roleEnd         // when the request ended, if roleTime has its start
	roleDuration
	roleRequestPhase // AWS logs a duration in three phases
	roleTargetPhase
	roleResponsePhase
	roleAddress
	roleForwarded // shows that roleAddress may be a proxy
	roleRequest   // the request line
	roleMethod
	rolePath
	roleQuery
	roleStatus
	roleMessage // a whole log line inside a JSON object or CSV row
	roleClient
	roleCost
	roleTier
	roleAttributes // the first attribute; the others follow
)

// fields gives roles to the fields of a log.
type fields struct {
	uses       map[string][]use  // by compact name
	servers    map[string]server // by compact name
	asked      []string          // by role, the field that the user named
	askedRoles []int             // the roles for which the user named a field
	arguments  map[int]string    // by role, the query parameter that the user named
	unit       time.Duration     // the unit of durations, if the user gave it
	byAddress  bool              // the client field is named like an address field
}

// A use is one role of a field. If two fields have the same role, the lower rank wins.
type use struct{ role, rank int }

func newFields(o *Options) *fields {
	f := &fields{uses: map[string][]use{}, servers: map[string]server{}, arguments: map[int]string{}}
	f.asked = []string{
		roleTime: o.Time, roleDuration: o.Duration, roleAddress: o.Address, roleMethod: o.Method, rolePath: o.Path,
		roleStatus: o.Status, roleClient: o.Client, roleCost: o.Cost, roleTier: o.Tier,
	}
	for _, a := range o.Attributes {
		f.asked = append(f.asked, a.Field)
	}
	f.unit = o.DurationUnit
	f.byAddress = regexp.MustCompile(`(^|_)ip($|_)|addr|forwarded|client(host|ip)|remoteip`).MatchString(normal(o.Client)) &&
		!strings.Contains(normal(o.Client), "mail")
	if o.SkipProxies > 0 && o.Address == "" && !f.byAddress {
		f.asked[roleAddress] = "X-Forwarded-For"
		f.uses["remoteaddr"] = []use{{roleAddress, len(spellings("X-Forwarded-For"))}} // some logs have the list there
	}
	for role, asked := range f.asked {
		names := spellings(asked)
		if asked != "" {
			f.askedRoles = append(f.askedRoles, role)
		} else if role < roleAttributes {
			names = compactList(usualNames[role])
		}
		if role == roleForwarded {
			names = forwardedNames(f.asked[roleAddress] != "" || f.byAddress)
		}
		for rank, name := range names {
			f.uses[name] = append(f.uses[name], use{role, rank})
		}
		if name, ok := strings.CutPrefix(strings.TrimPrefix(asked, "$"), "arg_"); ok {
			f.arguments[role] = name
		}
	}
	for server, names := range signatures {
		for _, name := range compactList(names) {
			f.servers[name] = server
		}
	}
	return f
}

// A field is a variable of a pattern, a JSON member or a column.
type field struct {
	name       string // in normal form
	uses       []use
	server     server        // the only server that has this field, if any
	isStart    bool          // as a timestamp, it marks the start of the request
	unit       time.Duration // as a duration, the unit that the user gave or that its name implies
	mayBeTime  bool          // as a duration, it may hold a timestamp instead
	timeFormat string        // as a timestamp, the strftime format that its pattern declares
}

// named returns a new field with the roles that its name implies.
func (f *fields) named(name string) *field {
	key := compact(name)
	if name == shipperTimestamp && f.asked[roleTime] == "" {
		key = name // it has a rank of its own
	}
	n := &field{name: normal(name), server: f.servers[key]}
	for _, u := range f.uses[key] {
		u.rank = u.rank*spellingRanks + spellingRank(name, f.asked[u.role])
		n.uses = append(n.uses, u)
	}
	if n.has(roleTime) {
		n.isStart = strings.Contains(key, "start") || slices.Contains(compactList(startNames), key)
	}
	if n.has(roleDuration) {
		n.unit = cmp.Or(f.unit, unitInName(name))
		n.mayBeTime = n.has(roleTime)
	}
	return n
}

const spellingRanks = 4

// spellingRank decides between names that differ only in case and punctuation. The user's spelling is
// best. A name such as @timestamp is worst, because it usually comes from a log shipper.
func spellingRank(name, asked string) int {
	switch {
	case name == asked:
		return 0
	case strings.HasPrefix(name, "@"):
		return 3
	case normal(name) == normal(asked):
		return 1
	}
	return 2
}

func (f *field) has(role int) bool {
	return slices.ContainsFunc(f.uses, func(u use) bool { return u.role == role })
}

// fieldList is the fields of a format.
type fieldList []*field

func (l fieldList) has(role int) bool {
	return slices.ContainsFunc(l, func(f *field) bool { return f.has(role) })
}

func (l fieldList) names() (names []string) {
	for _, f := range l {
		names = append(names, f.name)
	}
	return names
}

// firstMissing returns the first role for which the user named a field that is not in the list, or -1.
func (f *fields) firstMissing(l fieldList) int {
	for _, role := range f.askedRoles {
		if f.arguments[role] == "" && !l.has(role) {
			return role
		}
	}
	return -1
}
