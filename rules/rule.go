package rules

import (
	"fmt"
	"reflect"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// Rule is a rule written in Go. Its fields correspond to the fields of a rule file, and their zero
// values select the defaults; see docs/reference/rules.md. [PerMinute] and similar functions create common
// rules.
type Rule struct {
	Name         string           `field:"name"`
	RoutePattern string           `field:"route_pattern"`
	By           []string         `field:"by"`      // "client", "account", "ip", "route", "everyone", "attribute NAME"
	Counter      string           `field:"counter"` // shares the counters with other rules that have this Counter
	Algorithm    limit.Algorithm  `field:"algorithm"`
	Limit        int64            `field:"limit"`
	Window       time.Duration    `field:"window"`
	Calendar     limit.Calendar   `field:"window"` // an alternative to Window
	Timezone     string           `field:"timezone"`
	Starts       limit.Starts     `field:"starts"`
	Burst        int64            `field:"burst"`
	NoDelay      bool             `field:"delay" value:"false"`
	PerRequest   bool             `field:"count" value:"requests"`
	Estimate     int64            `field:"estimate"`
	BlockFor     time.Duration    `field:"block_for"`
	Unlimited    bool             `field:"unlimited"`
	Priority     int              `field:"priority"`
	Always       bool             `field:"always"`
	DenyMissing  bool             `field:"on_missing" value:"deny"`
	OnFailure    limit.OnFailure  `field:"on_failure"`
	Durability   limit.Durability `field:"durability"`
	Scope        limit.Scope      `field:"scope"`
	NoJitter     bool             `field:"retry_jitter" value:"none"`
	Shadow       bool             `field:"shadow"`

	Costs map[string]int64 `field:"costs"` // by route pattern
}

// Per returns a token bucket rule. A client may use n units at once, and the bucket refills steadily
// at n units per window.
func Per(name string, n int64, window time.Duration) Rule {
	return Rule{Name: name, Algorithm: limit.TokenBucket, Limit: n, Window: window}
}

// PerSecond returns a token bucket rule that allows n units per second; see [Per].
func PerSecond(name string, n int64) Rule { return Per(name, n, time.Second) }

// PerMinute returns a token bucket rule that allows n units per minute; see [Per].
func PerMinute(name string, n int64) Rule { return Per(name, n, time.Minute) }

// PerHour returns a token bucket rule that allows n units per hour; see [Per].
func PerHour(name string, n int64) Rule { return Per(name, n, time.Hour) }

// Paced returns a leaky bucket rule. It lets n requests per window proceed at even intervals, and lets
// up to queue requests wait for their turn.
func Paced(name string, n int64, window time.Duration, queue int64) Rule {
	return Rule{Name: name, Algorithm: limit.LeakyBucket, Limit: n, Window: window, Burst: queue}
}

// AtOnce returns a concurrency limit: a client may have n requests running at the same time.
func AtOnce(name string, n int64) Rule {
	return Rule{Name: name, Algorithm: limit.Concurrency, Limit: n}
}

// For returns a copy of the rule that applies only to routes that match pattern, such as "POST
// /v1/charges".
func (r Rule) For(pattern string) Rule {
	r.RoutePattern = pattern
	return r
}

// CountBy returns a copy of the rule that counts by the given values, such as "ip", instead of by
// client.
func (r Rule) CountBy(by ...string) Rule {
	r.By = by
	return r
}

// fields returns those that do not have their default, by the names in their tags.
func (r *Rule) fields() object {
	o := object{"name": r.Name}
	if !r.Unlimited {
		o["limit"] = r.Limit // 0 denies all requests
	}
	rule := reflect.ValueOf(r).Elem()
	for i := range rule.NumField() {
		if v := rule.Field(i); !isUnset(v) {
			tag := rule.Type().Field(i).Tag
			o[tag.Get("field")] = valueInFile(v.Interface(), tag.Get("value"))
		}
	}
	if r.Window != 0 && r.Calendar != limit.NoCalendar { // name both, so that the rule is refused
		o["window"] = r.Calendar.String() + " " + schema.DurationText(r.Window)
	}
	return o
}

func isUnset(v reflect.Value) bool {
	if v.Kind() == reflect.Slice || v.Kind() == reflect.Map {
		return v.Len() == 0
	}
	return v.IsZero()
}

// valueInFile returns the value of a field of Rule as a rule file has it. If the field is a flag, ifSet may say what it
// stands for.
func valueInFile(v any, ifSet string) any {
	if ifSet == "false" {
		return false
	}
	if ifSet != "" {
		return ifSet
	}
	switch v := v.(type) {
	case time.Duration:
		return schema.DurationText(v)
	case fmt.Stringer:
		return v.String()
	}
	return v
}
