package admin

import (
	"net/http"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/internal/status"
)

const bansPath = "/v1/bans"

// defaultListedBans is how many bans a request without the parameter max gets.
const defaultListedBans = 100

// BanList is an overview of the active bans. Unlike GET /v1/blocked, it stays small enough for the dashboard to poll.
type BanList struct {
	// Bans has the first of the bans that were made by hand or are in the rule file. Keys and accounts come first.
	Bans []status.Block `json:"bans"`
	// Total is the number of all such bans.
	Total int `json:"total"`
	// Published is the number of addresses and networks of published lists, which Bans and Total leave out.
	Published int `json:"published"`
}

func (s *server) listBans(w http.ResponseWriter, r *http.Request) {
	body, err := s.banListJSON(r)
	if err != nil {
		refuse(w, err)
		return
	}
	w.Header().Set("Cache-Control", "no-store") // it may have clients' keys
	writeJSON(w, body)
}

func (s *server) banListJSON(r *http.Request) ([]byte, error) {
	most, err := maxParameter(r, defaultListedBans)
	if err != nil {
		return nil, err
	}
	list, err := s.Rules.ListBans(most)
	if err != nil {
		return nil, err
	}
	return json.Marshal(list, jsontext.AllowInvalidUTF8(true))
}
