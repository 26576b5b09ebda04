package admin

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

const (
	readToken    = "the-token-of-rita"
	supportToken = "the-token-of-sam"
	fullToken    = "the-token-of-fay"
)

// withRoles returns the configuration of a server that has one token of each role.
func withRoles() Config {
	return Config{
		NamedTokens: func() []access.AdminToken {
			return []access.AdminToken{
				{Secret: []byte(readToken), Role: access.RoleRead, Name: "rita"},
				{Secret: []byte(supportToken), Role: access.RoleSupport, Name: "sam"},
				{Secret: []byte(fullToken), Role: access.RoleFull, Name: "fay"},
				{Secret: []byte(token), Name: "a token without a role"},
			}
		},
	}
}

func isRefused(code int) bool { return code == http.StatusUnauthorized || code == http.StatusForbidden }

var allMethods = []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "TRACE", "get"}

// grants lists the methods that callers gain at one path. Each caller also has those of the callers before it.
type grants struct {
	local, read, support string
	dashboard            bool // sessions have the methods of their role
}

// allRoutes states the permissions independently of the table that the server uses.
var allRoutes = map[string]grants{
	"/v1/status":       {local: "GET HEAD", dashboard: true},
	"/v1/lookup":       {local: "POST", dashboard: true},
	"/v1/session":      {local: "GET HEAD", read: "POST"},
	"/v1/usage":        {read: "POST"},
	"/v1/usage/all":    {read: "GET HEAD POST"},
	"/v1/reset":        {support: "POST", dashboard: true},
	"/v1/lookup/reset": {support: "POST", dashboard: true},
	"/v1/unban":        {support: "POST", dashboard: true},
	"/v1/confirm":      {support: "POST"},

	"/v1/bans":            {local: "GET HEAD", dashboard: true},
	"/v1/preview/blocked": {local: "POST", dashboard: true},

	"/metrics":                    {local: "GET HEAD"},
	"/debug/pprof/":               {local: "GET HEAD"},
	"/debug/pprof/none":           {local: "GET HEAD"},
	"/v1/members":                 {local: "GET HEAD"},
	"/v1/ring":                    {local: "GET HEAD"},
	"/v1/top":                     {local: "GET HEAD"},
	"/v1/history":                 {local: "GET HEAD"},
	"/v1/descriptors":             {local: "GET HEAD"},
	"/v1/keys/a":                  {local: "GET HEAD"},
	"/v1/limits":                  {local: "GET HEAD"},
	"/v1/limits/free":             {local: "GET HEAD"},
	"/v1/clients/a":               {local: "GET HEAD", support: "PATCH"},
	"/v1/accounts/a":              {local: "GET HEAD", support: "PATCH"},
	"/v1/domains/a":               {local: "GET HEAD"},
	"/v1/regions":                 {local: "GET HEAD"},
	"/v1/exempt":                  {local: "GET HEAD"},
	"/v1/exempt/client=a":         {local: "GET HEAD"},
	"/v1/blocked":                 {local: "GET HEAD"},
	"/v1/blocked/ip=192.0.2.0/24": {local: "GET HEAD"},
	"/v1/blocked/client=a":        {local: "GET HEAD", support: "PUT DELETE"},

	"/v1/diff":          {local: "POST"},
	"/v1/explain":       {local: "POST"},
	"/v1/dry-run/apply": {local: "POST"},

	"/v1/raises":                 {local: "GET HEAD", dashboard: true},
	"/v1/raises/client=a&rule=b": {local: "GET HEAD", support: "PUT DELETE", dashboard: true},

	"/v1/check":          {},
	"/v1/apply":          {},
	"/v1/begin":          {},
	"/v1/backup":         {},
	"/v1/restore":        {},
	"/v1/status/":        {},
	"/v1/a-future-route": {},
}

func TestEveryRouteAndMethodForEachRole(t *testing.T) {
	n := startNode(t)
	end := time.Now().Add(time.Hour).Unix()
	for path, granted := range allRoutes {
		for _, method := range allMethods {
			has := func(methods string) bool { return slices.Contains(strings.Fields(methods), method) }
			local := has(granted.local)
			read := local || has(granted.read)
			support := read || has(granted.support)
			dashboard := granted.dashboard || path == "/v1/session" && local || has(granted.support) && path != "/v1/confirm"
			for shown, may := range map[string]bool{
				"":           false,
				token:        false,
				readToken:    read,
				supportToken: support,
				fullToken:    true,

				newSession([]byte(fullToken), end):                dashboard && read,
				newSession(supportKey([]byte(fullToken)), end):    dashboard && support,
				newSession(supportKey([]byte(supportToken)), end): dashboard && support,
				newSession(supportKey([]byte(readToken)), end):    false,
			} {
				n.expectAccess(t, method, path, shown, true, may || path == "/metrics")
				n.expectAccess(t, method, path, shown, false, may || local)
			}
		}
	}
}

func (n *testNode) expectAccess(t *testing.T, method, path, shown string, private, may bool) {
	t.Helper()
	wrote := n.writes()
	cfg := withRoles()
	cfg.Private = private
	w := call(n.handler(cfg), method, path, "{}", "Authorization: Bearer "+shown)
	if isRefused(w.Code) == may || !may && wrote() {
		t.Errorf("%s %s with %q, private %v: status %d and written %v, want allowed %v", method, path, shown, private, w.Code, wrote(), may)
	}
}

func TestEveryPermissionIsTested(t *testing.T) {
	for listed := range permissions {
		tested := false
		for path := range allRoutes {
			tested = tested || listed.covers(route{listed.method, path})
		}
		if !tested {
			t.Errorf("allRoutes lacks %s", listed.path)
		}
	}
}

func TestSupportBansOnlyOneCustomer(t *testing.T) {
	n := startNode(t)
	for entry, may := range map[string]bool{
		"client=a": true, "account=a": true, "client=a&route=GET /": true, "ip=0.0.0.0/0&account=a": true,
		"ip=192.0.2.1": true, "ip=192.0.2.1/32": true, "ip=2001:db8::1": true, "ip=2001:db8::/64": true,

		"ip=192.0.2.0/31": false, "ip=2001:db8::/63": false, "ip=::ffff:0:0/96": false, "ip=64:ff9b::/96": false,
		"route=/": false, "client=&route=/": false, "route=/%26client=a": false, "sha256=00": false,
		"ip=192.0.2.1&ip=0.0.0.0/0": false, "ip=0.0.0.0/0&ip=192.0.2.1": false,
	} {
		n.expectAccess(t, "PUT", "/v1/blocked/"+url.PathEscape(entry), supportToken, true, may)
	}
}

func TestARaiseForEveryoneNeedsAFullToken(t *testing.T) {
	n := startNode(t)
	end := time.Now().Add(time.Hour).Unix()
	callers := map[string]bool{
		fullToken: true, newSession(supportKey([]byte(fullToken)), end): true,

		newSession([]byte(fullToken), end): false,
		supportToken:                       false, newSession(supportKey([]byte(supportToken)), end): false,
	}
	for shown, may := range callers {
		for _, collection := range []string{"/v1/raises/", "/v1/dry-run/raises/"} {
			for _, name := range []string{"everyone&rule=login", "rule=login&everyone", "%65veryone%26rule=login"} {
				n.expectAccess(t, "PUT", collection+name, shown, true, may)
				n.expectAccess(t, "DELETE", collection+name, shown, true, may)
			}
		}
	}
	n.expectAccess(t, "PUT", "/v1/raises/client=everyone&rule=everyone", supportToken, true, true)
}

func TestOtherSitesCannotWrite(t *testing.T) {
	pages := [][]string{
		{"Origin: http://page.example"},
		{"Origin: null"},
		{"Origin: http://127.0.0.1:8080", "Sec-Fetch-Site: same-site"},
		{"Sec-Fetch-Site: cross-site", "Sec-Fetch-Dest: document"},
		{"Origin: http://page.example:7704", "Host: page.example:7704", "Sec-Fetch-Site: same-origin"}, // DNS rebinding
	}
	cfg := withRoles()
	cfg.NamedTokens = nil
	h := startNode(t).handler(cfg)
	for path, granted := range allRoutes {
		for _, method := range []string{"POST", "PUT", "PATCH", "DELETE"} {
			if method == granted.local || slices.Contains(strings.Fields(granted.read), method) {
				continue // it only reads
			}
			for _, headers := range pages {
				if w := call(h, method, path, "{}", headers...); w.Code != http.StatusForbidden {
					t.Errorf("%s %s %v: %d", method, path, headers, w.Code)
				}
			}
		}
		if w := call(h, "GET", path, "", "Sec-Fetch-Site: cross-site", "Sec-Fetch-Dest: image"); w.Code != http.StatusForbidden {
			t.Errorf("%s as an image: %d", path, w.Code)
		}
	}
	for path, want := range map[string]int{"/": 200, "/v1/status": 200, "/v1/usage/all": 403, "/v1/backup": 403} {
		if w := call(h, "GET", path, "", "Sec-Fetch-Site: cross-site", "Sec-Fetch-Dest: document"); w.Code != want {
			t.Errorf("a link to %s: %d, want %d", path, w.Code, want)
		}
	}
	if w := call(h, "GET", "/debug/pprof/heap", "", "Sec-Fetch-Site: cross-site", "Sec-Fetch-Dest: empty"); w.Code != http.StatusForbidden {
		t.Errorf("a page that fetches a profile: %d", w.Code)
	}
	if policy := call(h, "GET", "/", "").Header().Get("Content-Security-Policy"); !strings.Contains(policy, "frame-ancestors 'none'") {
		t.Errorf("the dashboard can be framed: %s", policy)
	}
}

func TestProxiesMayPassOnTheHeadersOfBrowsers(t *testing.T) {
	const fetch = "Origin: http://portal.example\nSec-Fetch-Site: same-site\nSec-Fetch-Dest: empty"
	session := newSession(supportKey([]byte(supportToken)), time.Now().Add(time.Hour).Unix())
	for _, c := range []struct {
		method, path, shown, headers string
		may                          bool
	}{
		{"GET", "/v1/status", "", fetch, false},
		{"GET", "/v1/status", readToken, fetch, true},
		{"GET", "/v1/usage/all", readToken, fetch, true},
		{"POST", "/v1/session", readToken, fetch, true},
		{"PUT", "/v1/blocked/client=a", fullToken, fetch, false},
		{"PUT", "/v1/blocked/client=a", session, "Origin: http://dashboard.example", true},
		{"PUT", "/v1/blocked/client=a", session + "0", "Origin: http://dashboard.example", false},
	} {
		headers := append(strings.Split(c.headers, "\n"), "Authorization: Bearer "+c.shown)
		w := call(startNode(t).handler(withRoles()), c.method, c.path, "{}", headers...)
		if isRefused(w.Code) == c.may {
			t.Errorf("%+v: %d %s", c, w.Code, w.Body)
		}
	}
}

func TestTokensAreNamed(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := startNode(t)
		h := n.handler(withRoles())
		session := newSession(supportKey([]byte(fullToken)), time.Now().Add(time.Hour).Unix())
		call(h, "PUT", "/v1/blocked/client=a", "{}", "Authorization: Bearer "+session)
		if strings.Count(n.audit.String(), `by="fay at 127.0.0.1:5555"`) != 1 {
			t.Errorf("writes: %s", &n.audit)
		}
		w := call(h, "PUT", "/v1/limits/free", "{}", "Authorization: Bearer "+supportToken)
		if !strings.Contains(w.Body.String(), "has the role support, but the request needs the role full") {
			t.Errorf("%d %s", w.Code, w.Body)
		}
		call(h, "PATCH", "/v1/clients/a", `{"tier":"pro"}`, "Content-Type: application/json", "Authorization: Bearer "+supportToken)
		if strings.Count(n.log.String(), `by="sam at 127.0.0.1:5555"`) != 2 {
			t.Errorf("the log does not name the rejected token: %s", &n.log)
		}
	})
}
