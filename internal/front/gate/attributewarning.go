package gate

import (
	"slices"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/limit"
)

// AttributePatience is how many requests may lack an attribute that they could have, before the warning.
const AttributePatience = 20

// attributeWatch follows one attribute until a request has it, or the warning is logged.
type attributeWatch struct {
	lacking atomic.Int64 // requests
	done    atomic.Bool
}

// watchAttributes warns once about each attribute that a rule counts by and no request has had.
func (g *Gate) watchAttributes(req *limit.Request) {
	if req.Limit != nil { // no rule applies to a request that has its own limit
		return
	}
	counted := g.Backend.CountedAttributes()
	if len(counted) == 0 {
		return // faster than ranging over an empty map
	}
	for attribute, rule := range counted {
		watch := g.watchOf(attribute)
		if watch.done.Load() {
			continue
		}
		if _, ok := req.Attributes[attribute]; ok {
			watch.done.Store(true)
			continue
		}
		patience, fix := g.adviceOn(attribute)
		if watch.lacking.Add(1) == patience && !watch.done.Swap(true) {
			g.Logger.Warn("a rule counts by an attribute that no gateway request has had, so it skips these requests, or denies them with on_missing: deny; "+fix,
				"rule", rule, "attribute", attribute)
		}
	}
}

func (g *Gate) watchOf(attribute string) *attributeWatch {
	watch, ok := g.attributeWatches.Load(attribute)
	if !ok {
		watch, _ = g.attributeWatches.LoadOrStore(attribute, new(attributeWatch))
	}
	return watch.(*attributeWatch)
}

// adviceOn returns after how many requests without the attribute to warn, and what the operator should do.
func (g *Gate) adviceOn(attribute string) (patience int64, fix string) {
	sources := g.Identity.attributes
	if i := slices.IndexFunc(sources, func(s attributeSource) bool { return s.attribute == attribute }); i >= 0 {
		return AttributePatience, "make sure that the gateway passes on " + sources[i].String()
	}
	const addSource = "add the attribute to identity.attributes"
	if g.Request != nil && !g.Edge { // an application may set it for some requests
		return AttributePatience, addSource + ", or set it in Config.Request"
	}
	return 1, addSource
}
