package envoyfront

import (
	"maps"
	"slices"
	"strings"

	common "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
)

// metadataOf repeats the request, with the metadata of the entries whose limits it has passed.
func metadataOf(in *rls.RateLimitRequest, req *descriptor.Request, resp *descriptor.Response) *structpb.Struct {
	var descriptors []any
	var passed map[string]any
	for i, d := range in.Descriptors {
		descriptors = append(descriptors, describe(d))
		if s := &resp.Statuses[i]; s.Entry != nil && available(s) {
			passed = joined(passed, s.Entry.Metadata)
		}
	}
	all := map[string]any{"domain": in.Domain, "descriptors": descriptors}
	if in.HitsAddend != 0 {
		all["hitsAddend"] = in.HitsAddend
	}
	if len(passed) > 0 {
		all["metadata"] = passed
	}
	backends := passedBackends(req, resp)
	if len(backends) > 0 {
		all["passedBackends"] = backends
	}
	made, _ := structpb.NewStruct(all) // no error: all values are those of JSON
	return made
}

// available reports whether the descriptor has passed, and so have the other quotas of its group.
func available(s *descriptor.Status) bool { return !s.Over() && !s.Exhausted }

// passedBackends lists the models that have quota left, so that a gateway can route the request to one of them.
// It is empty for a request without quota groups.
func passedBackends(req *descriptor.Request, resp *descriptor.Response) (backends []any) {
	if !req.QuotaGroups || !slices.ContainsFunc(resp.Statuses, func(s descriptor.Status) bool { return s.Quota }) {
		return nil
	}
	skip := map[descriptor.Model]bool{{}: true}
	for i := range resp.Statuses {
		s := &resp.Statuses[i]
		model := req.Descriptors[i].Model()
		unlimited := s.Limit != nil && s.Limit.Unlimited
		if skip[model] || unlimited || !available(s) {
			continue
		}
		skip[model] = true
		backends = append(backends, map[string]any{descriptor.BackendKey: model.Backend, descriptor.ModelKey: model.Name})
	}
	return backends
}

func describe(d *common.RateLimitDescriptor) map[string]any {
	var entries []any
	for _, e := range d.GetEntries() {
		entries = append(entries, e.GetKey()+"="+e.GetValue())
	}
	all := map[string]any{"entries": entries}
	if l := d.GetLimit(); l != nil {
		all["limit"] = strings.Join(strings.Fields(l.String()), " ") // protobuf varies its spaces from build to build
	}
	if hits := d.GetHitsAddend(); hits != nil {
		all["hitsAddend"] = hits.Value
	}
	return all
}

// joined has the values of both maps, and changes neither. Of two values under one name the first stays,
// unless both are maps.
func joined(first, second map[string]any) map[string]any {
	all := map[string]any{}
	maps.Copy(all, second)
	for name, v := range first {
		a, isMap := v.(map[string]any)
		if b, too := second[name].(map[string]any); isMap && too {
			v = joined(a, b)
		}
		all[name] = v
	}
	return all
}
