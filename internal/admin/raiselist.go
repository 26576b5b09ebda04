package admin

import (
	"net/http"

	"github.com/ringlimit/ringlimit/internal/status"
)

// RaisesPath answers with a [RaiseList]. Each raise is below it, under its name.
const RaisesPath = "/v1/raises"

// RaiseList has the raises that have not ended.
type RaiseList struct {
	Raises []status.Raise `json:"raises"`
	Total  int            `json:"total"` // including the raises that the parameter max has left out
}

func (s *server) listRaises(w http.ResponseWriter, r *http.Request) error {
	n, err := s.node()
	if err != nil {
		return err
	}
	all := everyoneFirst(n.Raises())
	most, err := maxParameter(r, len(all))
	if err != nil {
		return err
	}
	return writePrivate(w, RaiseList{Raises: all[:min(len(all), most)], Total: len(all)})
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
