package admin

import (
	"net/http"

	"github.com/ringlimit/ringlimit/limit"
)

// maxBlockChangeBody is room for a full list of IPv6 networks.
const maxBlockChangeBody = 12 << 20

// blocked serves the list blocked as a whole.
func (s *server) blocked(w http.ResponseWriter, r *http.Request) {
	switch {
	case isRead(r):
		get(s.listBlocked)(w, r)
	case r.Method == http.MethodPatch:
		s.changeBlocks(w, r)
	default:
		refuseMethod(w, "GET, HEAD, PATCH")
	}
}

func (s *server) changeBlocks(w http.ResponseWriter, r *http.Request) {
	list := Entity{Kind: Blocked}
	write, err := s.readWrite(r, list)
	if err == nil && write.IfMatch+write.IfNoneMatch != "" {
		err = &limit.InputError{Field: "If-Match", Problem: "is not supported here, and neither is If-None-Match; remove the header"}
	}
	var body []byte
	if err == nil {
		body, err = readBody(w, r, maxBlockChangeBody)
	}
	var result Document
	if err == nil {
		result, err = s.Rules.ChangeBlocks(write, body)
	}
	if err != nil {
		s.refuseWrite(w, r, err)
		return
	}
	result.Confirmation.setHeaders(w.Header())
	writeJSON(w, result.Body)
}
