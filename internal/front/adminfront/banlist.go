package adminfront

import (
	"net/http"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/internal/status"
)

const bansPath = "/v1/bans"

// BanList is an overview of the active bans. Unlike GET /v1/blocked, it stays small enough for the dashboard to poll.
type BanList struct {
	// Bans has the first of the bans that were made by hand or are in the rule file. Keys and accounts come first.
	Bans []status.Block `json:"bans"`
	// Total is the number of all such bans.
	Total int `json:"total"`
	// Published is the number of addresses and networks of published lists, which Bans and Total leave out.
	Published int `json:"published"`
}

func (s *server) listBans(w http.ResponseWriter, _ *http.Request) {
	list, err := s.Rules.ListBans()
	var body []byte
	if err == nil {
		body, err = json.Marshal(list, jsontext.AllowInvalidUTF8(true))
	}
	if err != nil {
		refuse(w, err)
		return
	}
	w.Header().Set("Cache-Control", "no-store") // it may have clients' keys
	writeJSON(w, body)
}
