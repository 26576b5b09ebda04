package admin

import (
	"net/http"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/internal/node"
)

// A handler serves a route. If it returns an error, it has not begun to respond, and the error is the response.
type handler func(http.ResponseWriter, *http.Request) error

// ServeHTTP implements http.Handler.
func (h handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if err := h(w, r); err != nil {
		refuse(w, err)
	}
}

// get refuses all methods but GET and HEAD.
func get(serve handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if !isRead(r) {
			return wrongMethod("GET, HEAD")
		}
		return serve(w, r)
	}
}

func post(serve handler) handler { return only(http.MethodPost, serve) }

// only refuses all methods but one.
func only(method string, serve handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if r.Method != method {
			return wrongMethod(method)
		}
		return serve(w, r)
	}
}

func isRead(r *http.Request) bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

// answer responds with what ask gets from the node, which no cache may keep. Call it after reading the request, so that
// an invalid request is refused even while there is no node.
func (s *server) answer(w http.ResponseWriter, ask func(*node.Node) (any, error)) error {
	n, err := s.node()
	if err != nil {
		return err
	}
	result, err := ask(n)
	if err != nil {
		return err
	}
	return writePrivate(w, result)
}

// writeJSON responds with a value. Its texts may have keys that are not valid UTF-8.
func writeJSON(w http.ResponseWriter, value any) error {
	body, err := json.Marshal(value, jsontext.AllowInvalidUTF8(true), json.Deterministic(true))
	if err != nil {
		return err
	}
	writeEncoded(w, body)
	return nil
}

// writePrivate is like writeJSON, for a value that no cache may keep, such as one with clients' keys.
func writePrivate(w http.ResponseWriter, value any) error {
	w.Header().Set("Cache-Control", "no-store")
	return writeJSON(w, value)
}

func writeEncoded(w http.ResponseWriter, body []byte) {
	w.Header().Set("Content-Type", "application/json")
	w.Write(body)
}
