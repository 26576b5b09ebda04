package envoyfront

import (
	"context"
	"time"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/front/respond"
)

// nameHold gives Envoy the id twice. Dynamic metadata is for its call at the end, since no client can write that.
// The header reaches the backend, too; but Envoy puts it behind one that the client has sent, and reads the first.
func nameHold(out *rls.RateLimitResponse, id string) {
	out.RequestHeadersToAdd = append(out.RequestHeadersToAdd, &core.HeaderValue{Key: descriptor.HoldKey, Value: id})
	if out.DynamicMetadata == nil {
		out.DynamicMetadata = &structpb.Struct{Fields: map[string]*structpb.Value{}}
	}
	out.DynamicMetadata.Fields[descriptor.HoldKey] = structpb.NewStringValue(id)
}

// wayBack is what is left of Envoy's timeout for the call's way here and the answer's way back: this much, or a
// quarter of a timeout that is shorter than the default.
const wayBack = 5 * time.Millisecond

// tooLate reports whether the caller may have given up before an answer reaches it.
func tooLate(call context.Context, began time.Time) bool {
	deadline, has := call.Deadline()
	return call.Err() != nil || has && time.Until(deadline) < min(wayBack, deadline.Sub(began)/4)
}

// abandon settles with 0 a hold of which Envoy would never hear, and which would stay for `longest`. The call has
// to be denied: should the answer arrive after all, it must not admit a request that holds nothing.
func (s *Service) abandon(ctx context.Context, domain, id string) error {
	end := descriptor.Descriptor{Pairs: []descriptor.Pair{{Key: descriptor.HoldKey, Value: id}}, OwnHits: true}
	// It fails only at a node that has left, and so has ended its holds.
	_, _ = s.cfg.Checker.CheckDescriptors(ctx, &descriptor.Request{Domain: domain, Descriptors: []descriptor.Descriptor{end}})
	return respond.NewOverloadProblem("the caller has disconnected or is about to time out; nothing is reserved for the request")
}

// onlyShadowsHold reports whether all held limits are in shadow mode, and so must not deny the request.
func onlyShadowsHold(resp *descriptor.Response) bool {
	shadows := false
	for i := range resp.Statuses {
		if s := &resp.Statuses[i]; s.Held > 0 {
			if !s.Limit.Rule.Shadow {
				return false
			}
			shadows = true
		}
	}
	return shadows
}
