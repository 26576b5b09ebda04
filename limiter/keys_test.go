package limiter

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/rules"
)

func TestRequestsWithoutAnAddressShareACounter(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		rl := New(newChecker(nil))
		statuses := func(h http.Handler, remoteAddr string, forwardedFor ...string) string {
			var got []int
			for _, client := range forwardedFor {
				r, _ := http.NewRequest(http.MethodGet, "/", nil)
				r.RemoteAddr = remoteAddr
				r.Header.Set("X-Forwarded-For", client)
				w := httptest.NewRecorder()
				h.ServeHTTP(w, r)
				got = append(got, w.Code)
			}
			return fmt.Sprint(got)
		}
		expect(t, "a handler test", statuses(rl.Limit("a", 2, time.Hour)(ok()), "", "", "", ""), "[200 200 429]")
		byUser := rl.Limit("b", 1, time.Hour, By(userOf))(ok())
		expect(t, "a Unix socket", statuses(byUser, "@", "192.0.2.1", "192.0.2.2"), "[200 429]")
		expect(t, "a user with the shared key", passed(byUser, "/?user=ip:unknown"), 1)
		proxied := rl.Limit("c", 1, time.Hour, TrustedProxies("unix"))(ok())
		expect(t, "a trusted socket", statuses(proxied, "@", "192.0.2.1", "192.0.2.2", "192.0.2.1"), "[200 200 429]")
	})
}

func TestAKeyNeverReachesTheCounterOfAnotherAddress(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		h := New(newChecker(nil)).Limit("api", 3, time.Hour, By(userOf), TrustedProxies("192.0.2.1"))(ok())
		long := "ip:" + strings.Repeat("a", 508)
		for _, key := range []string{"ip:198.51.100.7", "ip:ip:198.51.100.7", "ip:", long} {
			expect(t, key, passed(h, "/?user="+key), 3)
		}
		expect(t, "the client at that address", passed(h, "/", "X-Forwarded-For", "198.51.100.7"), 3)
		expect(t, "the request's own address", passed(h, "/?user=ip:192.0.2.1"), 3)
		expect(t, "the same client without a key", passed(h, "/"), 0)
	})
}

func TestAVisitorWithItsAddressAsKeyStaysCountedInOuterRules(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		rl := New(newChecker(rules.MustNew(rules.Tier("default", rules.PerHour("logins", 3)))))
		outer := rl.RulesHandler
		passed(outer(rl.Limit("api", 1, time.Hour, By(userOf))(ok())), "/?user=ip:192.0.2.1")
		expect(t, "requests that the rule still allows", passed(outer(ok()), "/"), 0)
	})
}
