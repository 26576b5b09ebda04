package admin

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/limit"
)

func sourcesOf(bans []Ban) string {
	return strings.Join(each.Map(bans, func(ban Ban) string { return string(ban.Source) }), " ")
}

func TestUnbanningEndsOnlyTheBansThatWereAskedFor(t *testing.T) {
	h := startWith(t, testRules+"blocked: [{ip: 192.0.2.1}]", node.Config{}).handler(Config{})
	call(h, "PATCH", blockedPath, `{"add":["192.0.2.1"],"reason":"drop"}`, asJSON)
	call(h, "PUT", "/v1/blocked/ip=192.0.2.1", `{"reason":"abuse"}`)
	for _, step := range []struct {
		options string
		ended   bool
		left    string
	}{
		{`,"reason":"spam"`, false, "manual list rule_file"},
		{`,"reason":"spam","rule_file":true`, false, "manual list rule_file"},
		{`,"reason":"abuse"`, true, "list rule_file"},
		{``, false, "list rule_file"},
		{`,"rule_file":true`, true, "list"},
		{`,"rule_file":true`, false, "list"},
	} {
		got := postOK[Unbanned](t, h, UnbanPath, `{"entry":"ip=192.0.2.1"`+step.options+`}`)
		if got.Ended != step.ended || sourcesOf(got.Bans) != step.left {
			t.Errorf("%+v: got %+v", step, got)
		}
	}
}

func TestUnbanningShowsNoKey(t *testing.T) {
	n := startWith(t, testRules+"blocked: [{client: sk_1, secret: true}]", hashing())
	h := n.handler(Config{})
	call(h, "PUT", "/v1/blocked/client=sk_1", `{}`)
	got := postOK[Unbanned](t, h, UnbanPath, `{"entry":"client=sk_1","visitor":true}`)
	if !got.Ended || sourcesOf(got.Bans) != "rule_file" || strings.Contains(fmt.Sprint(got, &n.audit), "sk_1") {
		t.Errorf("got %+v, and the log %s", got, &n.audit)
	}
}

func TestAConditionalUnbanFailsLikeADelete(t *testing.T) {
	h := startNode(t).handler(Config{})
	etag := call(h, "PUT", "/v1/blocked/account=acme", `{}`).Header().Get(WrittenETag)
	for _, step := range []struct {
		etag   string
		status int
	}{{`"stale"`, 412}, {etag, 200}, {etag, 404}} {
		if w := call(h, "POST", UnbanPath, `{"entry":"account=acme"}`, asJSON, "If-Match: "+step.etag); w.Code != step.status {
			t.Errorf("%+v: %d %s", step, w.Code, w.Body)
		}
	}
}

func TestUnbanningNeedsTheRoleOfADelete(t *testing.T) {
	n := startNode(t)
	h := n.handler(withRoles())
	end := time.Now().Add(time.Hour).Unix()
	callers := []string{"", readToken, supportToken, fullToken, newSession([]byte(fullToken), end), newSession(supportKey([]byte(fullToken)), end)}
	for _, entry := range []string{"client=a", "ip=192.0.2.1", "ip=192.0.2.0/24", "ip=2001:db8::/48", "route=/"} {
		path := EntityPath(blockedName(entry))
		for _, shown := range callers {
			call(h, "PUT", path, "{}", asFull)
			wrote := n.writes()
			w := call(h, "POST", UnbanPath, fmt.Sprintf(`{"entry":%q}`, entry), asJSON, tokenHeader+": "+shown)
			if isRefused(w.Code) == wrote() || isRefused(w.Code) != isRefused(call(h, "DELETE", path, "", tokenHeader+": "+shown).Code) {
				t.Errorf("%s with %q: %d %s", entry, shown, w.Code, w.Body)
			}
		}
	}
}

func TestUnbanningFollowsAnAddressToItsVisitor(t *testing.T) {
	n := startNode(t)
	h := n.handler(Config{})
	n.check(t, limit.Request{Key: "2001:db8:8:100::/56"})
	call(h, "PUT", "/v1/blocked/ip=2001:db8:8:100::%2F64", "{}")
	call(h, "PUT", "/v1/blocked/ip=2001:db8::%2F32", "{}")
	if got := postOK[Unbanned](t, h, UnbanPath, `{"entry":"ip=2001:db8:8:101::5"}`); got.Ended {
		t.Errorf("without visitor: %+v", got)
	}
	got := postOK[Unbanned](t, h, UnbanPath, `{"entry":"ip=2001:db8:8:101::5","visitor":true}`)
	if !got.Ended || got.IP != "2001:db8:8:100::/64" || !slices.Equal(got.StillBlockedBy, []string{"2001:db8::/32"}) {
		t.Errorf("got %+v", got)
	}
}
