package engine

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

func TestALimitThatVariesUsesUpOnlyItsOwnShare(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, tt := range []struct {
		what, cause string
		vary        func(l *limit.CallerLimit, n int)
	}{
		{"window", `"shop" has too many different values`, func(l *limit.CallerLimit, n int) { l.Window += time.Duration(n) * time.Second }},
		{"name", `first word is "shop"`, func(l *limit.CallerLimit, n int) { l.Name = fmt.Sprint("shop-", n) }},
		{"random name", "into the key", func(l *limit.CallerLimit, _ int) { l.Name = fmt.Sprintf("%016x", random.Uint64()) }},
	} {
		t.Run(tt.what, func(t *testing.T) {
			c := newCallerLimits(&Config{Now: func() int64 { return now }})
			for n := range maxCallerLimits + 50 {
				l := limit.CallerLimit{Name: "shop", Algorithm: limit.FixedWindow, Limit: 3, Window: time.Hour}
				tt.vary(&l, n)
				_, err := c.compile(l)
				if n >= maxCallerLimits {
					expectRefusal(t, err, "limit", tt.cause)
				} else if err != nil {
					t.Fatal(err)
				}
			}
			if _, err := c.compile(*loginLimit()); err != nil {
				t.Errorf("another application: %v", err)
			}
		})
	}
}

func TestSharesAreBounded(t *testing.T) {
	c := newCallerLimits(&Config{Now: func() int64 { return now }})
	for n := range maxWithShares + 1 {
		name := string(rune('a' + n/callerShare))
		_, err := c.compile(limit.CallerLimit{Name: name, Algorithm: limit.FixedWindow, Limit: 3, Window: time.Duration(1+n) * time.Second})
		if n == maxWithShares {
			expectRefusal(t, err, "limit", "several applications")
		} else if err != nil {
			t.Fatal(err)
		}
	}
}

func TestRoundedWindowsFitIntoOneShare(t *testing.T) {
	values := 0
	for window := limit.MinWindow; window <= limit.MaxWindow; values++ {
		rounded := roundWindow(window)
		if rounded < window || rounded-window > window/4 {
			t.Fatalf("%v is rounded to %v", window, rounded)
		}
		window = rounded + time.Millisecond
	}
	if values+exactWindows >= callerShare {
		t.Errorf("there are %d values", values)
	}
	for _, usual := range []time.Duration{time.Second, time.Minute, 15 * time.Minute, time.Hour, day, 7 * day, 30 * day} {
		if got := roundWindow(usual); got != usual {
			t.Errorf("%v is rounded to %v", usual, got)
		}
	}
}
