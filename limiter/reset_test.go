package limiter

import (
	"net/http"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

func TestResetCoversOneLimitOfOneKey(t *testing.T) {
	onEachChecker(t, nil, func(t *testing.T, rl *Limiter, _ func(time.Duration)) {
		perUser := rl.Policy("sms", 2, time.Hour, By(userOf))
		perAddress := rl.Policy("sms", 2, time.Hour)
		sms := perUser.Handler(ok())
		mail := rl.Limit("mail", 2, time.Hour, By(userOf))(ok())
		for _, h := range []http.Handler{sms, mail} {
			passed(h, "/?user=ann")
			passed(h, "/?user=192.0.2.1")
			passed(h, "/")
		}
		expect(t, "the error", perUser.Reset(t.Context(), "ann"), nil)
		expect(t, "the error", perAddress.Reset(t.Context(), "ip:192.0.2.1"), nil)
		expect(t, "the key", passed(sms, "/?user=ann"), 2)
		expect(t, "the address", passed(sms, "/"), 2)
		expect(t, "another key", passed(sms, "/?user=192.0.2.1"), 0)
		expect(t, "another limit", passed(mail, "/?user=ann"), 0)
	})
}

func TestResetReportsWhatItCannotDo(t *testing.T) {
	clock := ringlimittest.New(nil)
	for name, err := range map[string]error{
		"AtOnce":         New(clock).Policy("exports", 2, AtOnce).Reset(t.Context(), "ann"),
		"no key":         New(clock).Policy("sms", 2, time.Hour).Reset(t.Context(), ""),
		"a bare Checker": New(struct{ front.Checker }{clock}).Policy("sms", 2, time.Hour).Reset(t.Context(), "ann"),
	} {
		if err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func TestEachResetCoversALimitInCodeUnderAnyName(t *testing.T) {
	for _, names := range []string{"plain", "hashed", "both"} {
		bubble.Test(t, func(t *testing.T) {
			rl := mustOpen(t, "RINGLIMIT_NAMES="+names, "RINGLIMIT_SECRET="+secret)
			api := rl.Policy("api", 2, time.Hour, ByHeader("X-API-Key"))
			h := api.Handler(ok())
			onNode := func(rule string) error {
				_, err := rl.Node().Reset(t.Context(), limit.Request{Key: "key-1"}, rule)
				return err
			}
			passed(h, "/", "X-API-Key", "key-1")
			for name, reset := range map[string]func() error{
				"Policy.Reset":           func() error { return api.Reset(t.Context(), "key-1") },
				"Node.Reset":             func() error { return onNode("") },
				"Node.Reset with a rule": func() error { return onNode("api") },
			} {
				expect(t, names+": "+name, reset(), nil)
				expect(t, names+": after "+name, passed(h, "/", "X-API-Key", "key-1"), 2)
			}
		})
	}
}
