package admin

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
	body, err := s.raiseListJSON(r)
	if err != nil {
		refuse(w, err)
		return
	}
	w.Header().Set("Cache-Control", "no-store") // it may have clients' keys
	writeJSON(w, body)
}

func (s *server) raiseListJSON(r *http.Request) ([]byte, error) {
	all, err := s.Rules.ListRaises()
	if err != nil {
		return nil, err
	}
	most, err := maxParameter(r, len(all))
	if err != nil {
		return nil, err
	}
	list := RaiseList{Raises: everyoneFirst(all)[:min(len(all), most)], Total: len(all)}
	return json.Marshal(list, jsontext.AllowInvalidUTF8(true))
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
