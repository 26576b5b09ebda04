package usage

import (
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
	"github.com/ringlimit/ringlimit/status"
)

// addRaises adds the raises that have not ended, of the client under any of its names, its account and its address.
func (v *View) addRaises(found *status.Lookup, set *rules.Set, names []limit.Request) {
	if v.cfg.Raise == nil {
		return
	}
	for _, req := range names {
		for _, r := range set.RaisesOf(&req) {
			if raise, isActive := v.cfg.Raise(r.Name()); isActive {
				found.Raises = appendNew(found.Raises, raise)
			}
		}
	}
}
