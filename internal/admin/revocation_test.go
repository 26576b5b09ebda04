package admin

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

func eachSecond(step func() error) error {
	for range 60 {
		time.Sleep(time.Second)
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// slowRoutes take a minute for a listing, a backup or a restore, and ignore their context.
func slowRoutes() *http.ServeMux {
	mux := http.NewServeMux()
	mux.Handle(AllUsagePath, get(func(w http.ResponseWriter, r *http.Request) error {
		stream := &usageStream{ctx: r.Context(), response: w}
		return stream.end(eachSecond(func() error { return stream.sendCounters(nil, 0) }))
	}))
	mux.Handle(BackupPath, get(func(w http.ResponseWriter, r *http.Request) error {
		return sendBackup(w, r, func(to io.Writer) error {
			return eachSecond(func() error {
				_, err := to.Write([]byte("x"))
				return err
			})
		})
	}))
	mux.Handle(RestorePath, post(func(w http.ResponseWriter, r *http.Request) error {
		from := upload{r.Context(), r.Body, http.NewResponseController(w)}
		return eachSecond(func() error {
			_, err := from.Read(make([]byte, 1))
			return err
		})
	}))
	return mux
}

func TestALongRequestEndsWithItsToken(t *testing.T) {
	const revokeAfter = 5500 * time.Millisecond
	for _, test := range []struct {
		method, path string
		role         access.Role // after the change; empty if the token is removed
		ends         bool
	}{
		{http.MethodGet, AllUsagePath, "", true},
		{http.MethodGet, AllUsagePath, access.RoleRead, false},
		{http.MethodGet, BackupPath, "", true},
		{http.MethodGet, BackupPath, access.RoleSupport, true},
		{http.MethodGet, BackupPath, access.RoleFull, false},
		{http.MethodPost, RestorePath, "", true},
	} {
		bubble.Test(t, func(t *testing.T) {
			var tokens atomic.Value
			tokens.Store([]access.AdminToken{{Secret: []byte(fullToken), Role: access.RoleFull}})
			h := new(testNode).handler(Config{NamedTokens: func() []access.AdminToken { return tokens.Load().([]access.AdminToken) }})
			h.(*server).mux = slowRoutes()
			time.AfterFunc(revokeAfter, func() {
				if test.role == "" {
					tokens.Store([]access.AdminToken(nil))
					return
				}
				tokens.Store([]access.AdminToken{{Secret: []byte(fullToken), Role: test.role}})
			})
			r := httptest.NewRequestWithContext(t.Context(), test.method, "http://localhost"+test.path, bytes.NewReader(make([]byte, 100)))
			r.Header.Set("Authorization", "Bearer "+fullToken)
			began := time.Now()
			serveUntilAborted(h, r)
			took := time.Since(began)
			if took < revokeAfter || test.ends != (took < revokeAfter+2*time.Second) {
				t.Errorf("%+v: the request took %v", test, took)
			}
		})
	}
}

func serveUntilAborted(h http.Handler, r *http.Request) {
	defer func() {
		if reason := recover(); reason != nil && reason != http.ErrAbortHandler {
			panic(reason)
		}
	}()
	h.ServeHTTP(httptest.NewRecorder(), r)
}
