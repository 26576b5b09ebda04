package limiter

import (
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

func TestNewPolicyExplainsAMistakeInTermsOfGo(t *testing.T) {
	rl, _ := logOf()
	for _, c := range []struct {
		name string
		n    int64
		per  time.Duration
		opts []Option
		want string
	}{
		{"", 1, time.Hour, nil, "limit.name: is empty"},
		{"a", -1, time.Hour, nil, "is -1; the number of requests must not be negative"},
		{"a", 1, 0, nil, "is 0s; the period must be from 1ms to 100 years, such as time.Minute"},
		{"a", 1, 60, nil, "is 60ns; the period must be from 1ms to 100 years, such as time.Minute"},
		{"a", 1, -time.Hour, nil, "is -1h0m0s; the period must be from 1ms to 100 years, such as time.Minute"},
		{"a", 1, time.Hour, []Option{Algorithm(limit.Concurrency)}, "pass AtOnce as the period"},
		{"a", 1, CalendarDay, []Option{Algorithm(limit.TokenBucket)}, "remove the option Algorithm"},
		{"a", 1, time.Hour, []Option{Timezone("Europe/Berlin")}, "needs the period CalendarDay, CalendarWeek, CalendarMonth or CalendarYear"},
		{"a", 1, time.Hour, []Option{Burst(2)}, "needs Algorithm(limit.TokenBucket) or Algorithm(limit.LeakyBucket)"},
	} {
		_, err := rl.NewPolicy(c.name, c.n, c.per, c.opts...)
		if err == nil || !strings.HasSuffix(err.Error(), c.want) {
			t.Errorf("got the error %v, want one that ends with %q", err, c.want)
		}
	}
}
