package admin

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/files/textfile"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/transport/contenttype"
	"github.com/ringlimit/ringlimit/limit"
)

// The largest bodies of a PUT are as large as the entities may be.
const (
	maxBody       = 1 << 20
	maxDomainBody = 12 << 20
)

func maxBodyOf(kind rules.EntityKind) int64 {
	if kind == rules.DomainEntity {
		return maxDomainBody
	}
	return maxBody
}

// readBody reads the whole body of a PUT.
func readBody(w http.ResponseWriter, r *http.Request, maxBytes int64) ([]byte, error) {
	if err := checkContentType(r); err != nil {
		return nil, err
	}
	if r.ContentLength > maxBytes {
		w.Header().Set("Connection", "close") // otherwise the server would wait for the body before it responds
		return nil, tooLarge(maxBytes)
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBytes))
	if _, over := errors.AsType[*http.MaxBytesError](err); over {
		return nil, tooLarge(maxBytes)
	}
	if err != nil {
		return nil, &limit.InputError{Field: "body", Problem: "ended unexpectedly"}
	}
	if body, err = textfile.Decode(body); err != nil {
		return nil, &limit.InputError{Field: "body", Problem: err.Error()}
	}
	return body, nil
}

func tooLarge(maxBytes int64) error {
	return front.NewProblem(http.StatusRequestEntityTooLarge, "body", fmt.Sprintf("body: is too large; at most %d bytes are allowed", maxBytes))
}

// checkContentType requires the media type application/json. A page of another site cannot send
// it without a CORS preflight, which this server refuses.
func checkContentType(r *http.Request) error {
	h := r.Header
	types := h["Content-Type"]
	media, otherCharset := contenttype.Parse(h.Get("Content-Type"))
	isJSON := media == contenttype.JSON || media == "application/merge-patch+json" && r.Method == http.MethodPatch
	switch {
	case len(types) != 1 || !isJSON || otherCharset != "":
		return unsupported("Content-Type", "must be a single application/json header; the only supported charset is utf-8")
	case h.Get("Content-Encoding") != "":
		return unsupported("Content-Encoding", "is not supported; send the body uncompressed")
	case h.Get("Content-Range") != "":
		return &limit.InputError{Field: "Content-Range", Problem: "is not supported; send the whole body"}
	}
	return nil
}

func unsupported(field, problem string) error {
	return front.NewProblem(http.StatusUnsupportedMediaType, field, field+": "+problem)
}

// condition returns the value of If-Match or If-None-Match. It refuses an empty one, which a
// script with an unset variable sends, and tags that lost their quotes in a shell: neither
// would protect anything.
func condition(h http.Header, name string) (string, error) {
	lines := h.Values(name)
	value := strings.Trim(strings.Join(lines, ","), " \t,")
	if len(lines) > 0 && value != "*" && !isTagList(value) {
		return "", &limit.InputError{Field: name, Problem: "must be * or an ETag from a GET response, including the quotes"}
	}
	return value, nil
}

// isTagList reports whether a header value is a list of entity tags (RFC 9110, section 8.8.3).
// The tags may contain commas.
func isTagList(value string) bool {
	for {
		text, quoted := strings.CutPrefix(strings.TrimPrefix(value, "W/"), `"`)
		text, rest, closed := strings.Cut(text, `"`)
		if !quoted || !closed || strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r == 0x7f }) {
			return false
		}
		rest = strings.TrimLeft(rest, " \t")
		value = strings.TrimLeft(rest, " \t,") // empty elements are allowed
		if rest == "" || value == "" {
			return true
		}
		if rest[0] != ',' {
			return false
		}
	}
}

// readJSON reads a small body that must be like the example.
func readJSON(w http.ResponseWriter, r *http.Request, into any, example string) error {
	if media, _ := contenttype.Parse(r.Header.Get("Content-Type")); media != contenttype.JSON {
		return front.NewProblem(http.StatusUnsupportedMediaType, "Content-Type", "Content-Type: must be application/json")
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
	if _, over := errors.AsType[*http.MaxBytesError](err); over {
		return front.NewProblem(http.StatusRequestEntityTooLarge, "body", "body: is too large; at most 1 MiB is allowed")
	}
	if err == nil {
		body, err = textfile.Decode(body)
	}
	if err != nil {
		return notLike(example)
	}
	return decodeJSON(body, into, example)
}

func decodeJSON(body []byte, into any, example string) error {
	if json.Unmarshal(body, into, json.RejectUnknownMembers(true)) != nil {
		return notLike(example)
	}
	return nil
}

func notLike(example string) error {
	return &limit.InputError{Field: "body", Problem: "must be a JSON object like " + example}
}

// maxParameter returns how many items of a list a request asks for.
func maxParameter(r *http.Request, byDefault int) (int, error) {
	text := r.URL.Query().Get("max")
	if text == "" {
		return byDefault, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 {
		return 0, &limit.InputError{Field: "max", Problem: "must be a whole number, like 100"}
	}
	return n, nil
}

func parseBool(parameter, text string) (bool, error) {
	value, err := strconv.ParseBool(text)
	if err != nil {
		return false, &limit.InputError{Field: parameter, Problem: "must be true or false"}
	}
	return value, nil
}
