package httpapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
)

// PHP writes an empty map as [], and Lua writes an empty list as {}.
func TestEmptyListsAndObjectsAreAlike(t *testing.T) {
	for _, test := range []struct{ path, body string }{
		{"/v1/check", `{"key":"a","attributes":EMPTY}`},
		{"/v1/refund", `{"key":"a","attributes":EMPTY}`},
		{"/v1/checks", `{"checks":[{"key":"a","attributes":EMPTY}]}`},
		{"/v1/checks", `{"checks":EMPTY}`},
	} {
		post := func(empty string) (int, string) {
			r := httptest.NewRequest("POST", test.path, strings.NewReader(strings.Replace(test.body, "EMPTY", empty, 1)))
			r.Header.Set("Content-Type", "application/json")
			return fronttest.Answer(fronttest.Do(New(config(fronttest.Limited(t, 10))), r))
		}
		_, want := post("{}")
		for _, empty := range []string{"[]", "[\n]", "{ }"} {
			if status, got := post(empty); status != http.StatusOK || got != want {
				t.Errorf("%s %s with %q: got %d %s, want %s", test.path, test.body, empty, status, got, want)
			}
		}
	}
}
