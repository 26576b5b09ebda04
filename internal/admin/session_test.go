package admin

import (
	"encoding/json"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

func TestSessionReadsTheStatusAlone(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		tokens := []access.AdminToken{
			{Secret: []byte("the first token"), Role: access.RoleFull},
			{Secret: []byte("the second token"), Role: access.RoleFull},
		}
		n := startNode(t)
		h := n.handler(Config{Private: true, NamedTokens: func() []access.AdminToken { return tokens }})
		expect := func(code int, method, path, token string) (session string) {
			t.Helper()
			r, w := httptest.NewRequest(method, path, nil), httptest.NewRecorder()
			r.Header.Set("Authorization", "Bearer "+token)
			if h.ServeHTTP(w, r); w.Code != code {
				t.Errorf("%s %s with %q: %d, want %d", method, path, token, w.Code, code)
			}
			var body struct{ Session string }
			_ = json.Unmarshal(w.Body.Bytes(), &body)
			return body.Session
		}
		expect(200, "GET", "/", "")
		expect(200, "GET", "/dashboard.js", "")
		for _, path := range []string{"/v1/status", "/v1/top", "/v1/history", "/dashboard.go", "/dashboard.js/../v1/status"} {
			expect(401, "GET", path, "")
		}
		expect(401, "POST", "/v1/session", "another token")
		first, second := expect(200, "POST", "/v1/session", "the first token"), expect(200, "POST", "/v1/session", "the second token")
		expect(200, "GET", "/v1/status", second)
		expect(401, "GET", "/v1/status", "9"+second)
		expect(401, "GET", "/debug/pprof/", second)
		expect(401, "POST", "/v1/lookup", "9"+second)
		expect(401, "DELETE", "/v1/limits/free", second)
		expect(401, "POST", "/v1/session", second)

		tokens = tokens[:1]
		expect(401, "GET", "/v1/status", second)
		expect(200, "GET", "/v1/status", first)
		_ = n.Leave(t.Context()) // it would be busy for the whole week
		time.Sleep(sessionTime)
		expect(401, "GET", "/v1/status", first)
	})
}

func TestSupportSessionEndsWithItsTimeOrItsRole(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		tokens := []access.AdminToken{{Secret: []byte(token), Role: access.RoleFull, Name: "fay"}}
		cfg := withRoles()
		cfg.Private = true
		cfg.NamedTokens = func() []access.AdminToken { return tokens }
		h := new(testNode).handler(cfg)
		ask := func(method, shown string) (response sessionResponse) {
			w := call(h, method, sessionPath, "", "Authorization: Bearer "+shown)
			_ = json.Unmarshal(w.Body.Bytes(), &response)
			return response
		}
		expect := func(shown string, want sessionResponse) {
			t.Helper()
			if got := ask("GET", shown); got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		}
		sessions := ask("POST", token)
		reader := sessionResponse{Name: "fay", Role: access.RoleRead, SignedIn: true}
		helper := sessionResponse{Name: "fay", Role: access.RoleSupport, SignedIn: true}
		expect(sessions.SupportSession, sessionResponse{Name: "fay", Role: access.RoleSupport, SignedIn: true, FullToken: true})

		tokens[0].Role = access.RoleRead
		expect(sessions.SupportSession, sessionResponse{})
		if got := ask("POST", token); got.Session == "" || got.SupportSession != "" {
			t.Errorf("a read token got %+v", got)
		}

		tokens[0].Role = access.RoleSupport
		expect(sessions.SupportSession, helper)
		time.Sleep(supportSessionTime)
		expect(sessions.SupportSession, sessionResponse{})
		expect(sessions.Session, reader)
	})
}
