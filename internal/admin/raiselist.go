package admin

import (
	"net/http"
	"sort"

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
	all := n.Raises()
	sort.SliceStable(all, func(i, j int) bool { return all[i].Everyone && !all[j].Everyone }) // max leaves those out last
	most, err := maxParameter(r, len(all))
	if err != nil {
		return err
	}
	return writePrivate(w, RaiseList{Raises: all[:min(len(all), most)], Total: len(all)})
}
