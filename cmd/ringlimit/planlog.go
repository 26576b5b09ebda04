package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/ringlimit/ringlimit/internal/plan/accesslog"
	"github.com/ringlimit/ringlimit/limit"
)

// logFlags are the flags of the plan command that say how to read a log.
type logFlags struct {
	accesslog.Options
	attributes             []string
	timezone, durationUnit string
}

func (l *logFlags) bind(f *pflag.FlagSet) {
	f.StringVar(&l.Pattern, "format", "", "`pattern` of the log lines, as in the configuration of nginx, Apache, Envoy or HAProxy (default: detect the format)")
	f.StringVar(&l.Client, "client", "", "`FIELD` that identifies the client; if this flag or the field is missing, the IP address is used")
	f.StringVar(&l.Address, "address", "", "`FIELD` with the client's IP address, such as X-Forwarded-For; if FIELD lists several addresses, the last is used")
	f.StringVar(&l.Cost, "cost", "", "`FIELD` with the cost of a request (default: every request costs 1)")
	f.StringVar(&l.Tier, "tier", "", "`FIELD` with the client's tier")
	f.StringArrayVar(&l.attributes, "attribute", nil, "`NAME=FIELD` reads the request attribute NAME from FIELD (repeatable)")
	f.StringVar(&l.timezone, "timezone", "UTC", "time `zone` to assume if a timestamp has none")
	f.IntVar(&l.SkipProxies, "skip-proxies", 0, "`number` of addresses to skip at the end of X-Forwarded-For, or of the --address field")
	f.StringVar(&l.Time, "time", "", "`FIELD` with the timestamp")
	f.StringVar(&l.TimeFormat, "time-format", "", "strftime `format` of the timestamps, such as '%d/%m/%Y %T' (default: detect the format)")
	f.StringVar(&l.Method, "method", "", "`FIELD` with the HTTP method")
	f.StringVar(&l.Path, "path", "", "`FIELD` with the path, the URL or the request line")
	f.StringVar(&l.Status, "status", "", "`FIELD` with the HTTP status")
	f.StringVar(&l.Duration, "duration", "", "`FIELD` with the duration of a request")
	f.StringVar(&l.durationUnit, "duration-unit", "", "`unit` of durations that are plain numbers: s, ms, us or ns")
}

// read checks the flags and completes the Options.
func (l *logFlags) read() (err error) {
	if l.Zone, err = time.LoadLocation(strings.TrimSpace(l.timezone)); err != nil {
		return fmt.Errorf("--timezone: %q is unknown; write it like Europe/Berlin", l.timezone)
	}
	for _, text := range l.attributes {
		name, field, _ := strings.Cut(text, "=")
		if name == "" || field == "" || len(l.attributes) > limit.MaxAttributes {
			return fmt.Errorf("--attribute: is %q; want NAME=FIELD, like org=X-Org, %d times at most", text, limit.MaxAttributes)
		}
		l.Attributes = append(l.Attributes, accesslog.Attribute{Name: name, Field: field})
	}
	l.DurationUnit = accesslog.ParseUnit(l.durationUnit)
	switch {
	case l.DurationUnit == 0 && l.durationUnit != "":
		return fmt.Errorf("--duration-unit: is %q; want s, ms, us or ns", l.durationUnit)
	case l.SkipProxies < 0:
		return fmt.Errorf("--skip-proxies: is %d; want 0 or more", l.SkipProxies)
	case l.TimeFormat != "" && !strings.Contains(l.TimeFormat, "%"):
		return fmt.Errorf("--time-format: is %q; want a strftime format, like '%%d/%%m/%%Y %%H:%%M:%%S'", l.TimeFormat)
	}
	return nil
}
