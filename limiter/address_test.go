package limiter

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// balancer is the address that send uses.
const balancer = "192.0.2.1"

func TestLimitsRulesAndBansUseTheSameAddress(t *testing.T) {
	const rules = `
blocked: [{ip: 203.0.113.66}]
tiers: {default: [{name: all, by: [ip], algorithm: sliding_window_log, limit: 3, window: 1h}]}`
	file := writeFile(t, t.TempDir()+"/rules.yaml", rules)
	for _, variable := range []string{"RINGLIMIT_CLIENT_IP_HEADER=CF-Connecting-IP", "RINGLIMIT_PROXY_COUNT=2"} {
		test := func(t *testing.T, environ ...string) {
			rl := mustOpen(t, append(environ, variable, "RINGLIMIT_TRUSTED_PROXIES="+balancer)...)
			for _, h := range []http.Handler{rl.Limit("ip", 3, time.Hour)(ok()), rl.RulesHandler(ok())} {
				visit := func(ip string) int {
					return passed(h, "/", "X-Forwarded-For", ip+", 192.0.2.9", "CF-Connecting-IP", ip)
				}
				expect(t, variable+": a visitor", visit("2001:db8::1"), 3)
				expect(t, variable+": the same network", visit("2001:db8::2"), 0)
				expect(t, variable+": a stranger", visit("198.51.100.7"), 3)
				expect(t, variable+": a banned address", visit("203.0.113.66"), 0)
			}
		}
		t.Run("node", func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) { test(t, "RINGLIMIT_RULES="+file) })
		})
		t.Run("servers", func(t *testing.T) {
			test(t, startServer(t, grpcfront.Config{Checker: nodeWith(t, mustParse(t, rules))})...)
		})
	}
}

func TestByIP(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		rl := New(newChecker(nil), TrustedProxies(balancer))
		byPage := ByIP(func(r *http.Request, ip netip.Addr) string { return ip.String() + " " + r.URL.Path })
		h := rl.Limit("pages", 2, time.Hour, byPage, ClientIPHeader("Fly-Client-IP"))(ok())
		expect(t, "a visitor", passed(h, "/a", "Fly-Client-IP", "2001:db8::1"), 2)
		expect(t, "the same network", passed(h, "/a", "Fly-Client-IP", "2001:db8::2"), 0)
		expect(t, "another page", passed(h, "/b", "Fly-Client-IP", "2001:db8::1"), 2)
		expect(t, "a stranger", passed(h, "/a", "Fly-Client-IP", "198.51.100.7"), 2)

		h = rl.Limit("users", 2, time.Hour, byPage, By(userOf))(ok())
		expect(t, "a later By", passed(h, "/a?user=ann")+passed(h, "/b?user=ann"), 2)
	})
}

func TestWarningsAboutProxiesNameTheOption(t *testing.T) {
	for want, opts := range map[string][]Option{
		"until you add it to limiter.TrustedProxies":          nil,
		"list only your proxies in limiter.TrustedProxies":    {TrustedProxies("0.0.0.0/0")},
		"has no address where limiter.ClientIPHeader expects": {TrustedProxies(balancer), ClientIPHeader("CF-Connecting-IP")},
		"has no address where limiter.ProxyCount expects":     {TrustedProxies(balancer), ProxyCount(2)},
	} {
		log := warnings(t, func(rl *Limiter) {
			passed(rl.Limit("ip", 1, time.Hour, opts...)(ok()), "/", "X-Forwarded-For", "198.51.100.7")
		})
		if strings.Count(log, "\n") != 1 || !strings.Contains(log, want) {
			t.Errorf("got the log %q, want one line with %q", log, want)
		}
	}
}

func TestOpenNamesConflictingProxySettings(t *testing.T) {
	opts := []Option{Logger(slog.New(slog.DiscardHandler)), ClientIPHeader("Fly-Client-IP")}
	for variable, want := range map[string]string{
		"RINGLIMIT_PROXY_COUNT=2":        "RINGLIMIT_PROXY_COUNT: cannot be combined with limiter.ClientIPHeader",
		"RINGLIMIT_CLIENT_IP_HEADER=a b": `RINGLIMIT_CLIENT_IP_HEADER: "a b" is not a valid header name`,
		"RINGLIMIT_TRUSTED_PROXIES=none": "but RINGLIMIT_TRUSTED_PROXIES is none",
	} {
		_, err := open(t.Context(), []string{variable}, opts)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", variable, err, want)
		}
	}
}

func TestAProxyCountOfZeroReplacesTheOption(t *testing.T) {
	rl, err := open(t.Context(), []string{"RINGLIMIT_PROXY_COUNT=0"}, []Option{quiet(), TrustedProxies(balancer), ProxyCount(2)})
	if err != nil {
		t.Fatal(err)
	}
	defer rl.Close()
	h := rl.Limit("ip", 2, time.Hour)(ok())
	expect(t, "a visitor", passed(h, "/", "X-Forwarded-For", "198.51.100.1, 198.51.100.7"), 2)
	expect(t, "the same visitor with another first entry", passed(h, "/", "X-Forwarded-For", "198.51.100.2, 198.51.100.7"), 0)
}

// behindPrivateProxy makes requests come from a load balancer in a private network.
func behindPrivateProxy(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.RemoteAddr = "10.0.0.8:4000"
		h.ServeHTTP(w, r)
	})
}

func TestVisitorsBehindAPrivateProxy(t *testing.T) {
	const rules = `
blocked: [{ip: 203.0.113.66}]
exempt: [{ip: 203.0.113.1}]
tiers: {default: [{name: all, algorithm: sliding_window_log, limit: 3, window: 1h}]}
clients:
  203.0.113.2: {rules: [{name: partner, algorithm: sliding_window_log, limit: 8, window: 1h}]}
  203.0.113.3: {rules: [{name: suspect, algorithm: sliding_window_log, limit: 1, window: 1h}]}`
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		for trusted, want := range map[string][6]int{
			"":        {3, 3, 3, 3, 1, 0},
			"private": {3, 3, 10, 8, 1, 0},
			"none":    {3, 0, 0, 0, 0, 0},
		} {
			rl := New(newChecker(mustParse(t, rules)), quiet(), TrustedProxies(strings.Fields(trusted)...))
			h := behindPrivateProxy(rl.RulesHandler(ok()))
			var got [6]int
			for i, ip := range []string{"198.51.100.1", "198.51.100.2", "203.0.113.1", "203.0.113.2", "203.0.113.3", "203.0.113.66"} {
				got[i] = passed(h, "/", "X-Forwarded-For", "192.0.2.99, "+ip)
			}
			expect(t, fmt.Sprintf("trusting %q", trusted), got, want)
		}
	})
}

func TestOnlyAListedKeySkipsTheBackstop(t *testing.T) {
	const rules = `
tiers: {default: [{name: all, algorithm: sliding_window_log, limit: 2, window: 1h}]}
clients: {customer: {tier: default}}`
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		for name, front := range map[string]func(http.Handler) http.Handler{
			"directly":               func(h http.Handler) http.Handler { return h },
			"from a private address": behindPrivateProxy,
		} {
			h := front(New(newChecker(mustParse(t, rules)), quiet()).RulesHandler(ok()))
			allowed := 0
			for i := range 30 {
				allowed += passed(h, "/", "X-API-Key", fmt.Sprint("fake-", i), "Via", "1.1 proxy")
			}
			expect(t, name+": fake keys", allowed, 20)
			expect(t, name+": a listed key", passed(h, "/", "X-API-Key", "customer"), 2)
		}
	})
}
