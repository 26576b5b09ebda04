package adminfront

import (
	"net/http"
	"strconv"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// Raise is the kind of a raise. Its name has a customer and a rule, such as "client=alice&rule=monthly".
// The name of a raise for everyone is like "everyone&rule=login".
const Raise Kind = "raise"

// RaisesPath answers with a [RaiseList]. Each raise is below it, under its name.
const RaisesPath = "/v1/raises"

// RaiseList has the raises that have not ended.
type RaiseList struct {
	Raises []status.Raise `json:"raises"`
	Total  int            `json:"total"` // including the raises that the parameter max has left out
}

func (s *server) listRaises(w http.ResponseWriter, r *http.Request) {
	body, err := s.raiseListJSON(r.URL.Query().Get("max"))
	if err != nil {
		refuse(w, err)
		return
	}
	w.Header().Set("Cache-Control", "no-store") // it may have clients' keys
	writeJSON(w, body)
}

// raiseListJSON returns all raises if most is empty.
func (s *server) raiseListJSON(most string) ([]byte, error) {
	all, err := s.Rules.ListRaises()
	if err != nil {
		return nil, err
	}
	all = everyoneFirst(all)
	list := RaiseList{Raises: all, Total: len(all)}
	if most != "" {
		n, err := strconv.Atoi(most)
		if err != nil || n < 0 {
			return nil, &limit.InputError{Field: "max", Problem: "must be a whole number, like 100"}
		}
		list.Raises = all[:min(len(all), n)]
	}
	return json.Marshal(list, jsontext.AllowInvalidUTF8(true))
}

// everyoneFirst moves the raises for everyone to the front, so that the parameter max leaves them out last.
func everyoneFirst(raises []status.Raise) []status.Raise {
	forEveryone := make([]status.Raise, 0, len(raises))
	var others []status.Raise
	for _, r := range raises {
		if r.Everyone {
			forEveryone = append(forEveryone, r)
		} else {
			others = append(others, r)
		}
	}
	return append(forEveryone, others...)
}
