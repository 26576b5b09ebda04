package limiter

import (
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

func TestNamespacesKeepLimitsApart(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		checker := newChecker(nil)
		shop := New(checker, quiet(), Namespace("shop"))
		support := New(checker, quiet(), Namespace("support"))
		expect(t, "the shop", passed(shop.Limit("ip", 3, time.Hour)(ok()), "/"), 3)
		expect(t, "support", passed(support.Limit("ip", 3, time.Hour)(ok()), "/"), 3)
		expect(t, "no namespace", passed(New(checker).Limit("ip", 3, time.Hour)(ok()), "/"), 3)
		expect(t, "a limit that support shares with the shop", passed(support.Limit("ip", 3, time.Hour, Namespace("shop"))(ok()), "/"), 0)
		v, err := shop.Policy("ip", 3, time.Hour).Peek(t.Context(), "ip:192.0.2.1")
		expect(t, "Peek", err, nil)
		expect(t, "the name", v.Rule.Name, "shop:ip")
		expect(t, "remaining", v.Remaining, 0)
	})
}

func TestOpenReadsTheNamespace(t *testing.T) {
	for _, test := range []struct {
		variable string
		option   Option
		want     string
	}{
		{"", Namespace("code"), "code:ip"},
		{"", Setting("namespace", "file"), "file:ip"},
		{" staging ", Namespace("code"), "staging:ip"},
		{"", Namespace("none"), "ip"},
		{"none", Namespace("code"), "ip"},
	} {
		environ := []string{noServer(t), "RINGLIMIT_NAMESPACE=" + test.variable}
		rl, err := open(t.Context(), environ, []Option{test.option, quiet()})
		if err != nil {
			t.Fatal(err)
		}
		expect(t, "the name", rl.Policy("ip", 1, time.Hour).limit.Name, test.want)
		rl.Close()
	}
}

func TestALimitOnSeparateServersNeedsANamespace(t *testing.T) {
	for advice, rl := range map[string]*Limiter{
		`set limiter.Namespace or RINGLIMIT_NAMESPACE to the name of your service, or to "none"`: mustOpen(t, noServer(t)),
		`set limiter.Namespace to the name of your service, or to "none"`:                        New(clientOf(t, nodeWith(t, nil))),
	} {
		_, err := rl.NewPolicy("ip", 1, time.Hour, OnFailure(limit.FailAllow))
		if err == nil || !strings.Contains(err.Error(), advice) {
			t.Errorf("got %v, want an error with %s", err, advice)
		}
		_, err = rl.NewPolicy("ip", 1, time.Hour, Namespace("shared"))
		expect(t, "a policy with its own namespace", err, nil)
		rl.RulesHandler(ok()) // it would panic if rules needed a namespace
	}
}

func TestAnEmbeddedNodeNeedsNoNamespace(t *testing.T) {
	for _, variable := range []string{"RINGLIMIT_NAMESPACE=", "RINGLIMIT_NAMESPACE=none"} {
		v, err := mustOpen(t, variable).Policy("ip", 1, time.Hour).Allow(t.Context(), "ann")
		expect(t, variable+": the error", err, nil)
		expect(t, variable+": the name", v.Rule.Name, "ip")
	}
}

func TestOpenNamesAWrongSettingAsItWasGiven(t *testing.T) {
	for want, test := range map[string]struct {
		variable string
		option   Option
	}{
		`limiter.Setting("Drain_Timeout"): "soon" is not a duration`:          {"", Setting("Drain_Timeout", "soon")},
		`limiter.Setting("peers"): unknown setting; the nearest name is join`: {"", Setting("peers", "a", "b")},
		`limiter.Setting("jion"): unknown setting; the nearest name is`:       {"", Setting("jion", "peers")},
		`limiter.Setting("servers"): "http://a" is a URL`:                     {"", Setting("servers", "b", "http://a")},
		`RINGLIMIT_DEADLINE: "later" is not a duration`:                       {"RINGLIMIT_DEADLINE=later", Setting("deadline", "1s")},
		`RINGLIMIT_NAMESPACE: "a b" is not a namespace`:                       {"RINGLIMIT_NAMESPACE=a b", quiet()},
		`limiter.Setting("RINGLIMIT_NAMESPACE"): "a:b" is not a namespa`:      {"", Setting("RINGLIMIT_NAMESPACE", "a:b")},
		`limiter.Headers: "X-Unknown"`:                                        {"", Headers("X-Unknown")},
	} {
		_, err := open(t.Context(), []string{test.variable}, []Option{test.option})
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestLaterSettingReplacesAnEarlierSetting(t *testing.T) {
	rl, err := open(t.Context(), []string{"RINGLIMIT_NAME="}, []Option{quiet(), Setting("name", "first"), Setting("name", "second")})
	if err != nil {
		t.Fatal(err)
	}
	defer rl.Close()
	expect(t, "the name", rl.Node().Name(), "second")
}
