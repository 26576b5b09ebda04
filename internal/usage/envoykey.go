package usage

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/limit"
)

// descriptorRowsOfKey returns the rows of Envoy's counters for the key of a report or a reset.
func (v *View) descriptorRowsOfKey(ctx context.Context, set *rules.Set, req *limit.Request, f *findings) ([]row, error) {
	if len(set.Domains()) == 0 || req.Key == "" || req.Limit != nil {
		return nil, nil
	}
	return v.descriptorRows(ctx, set, readEnvoyName(req.Key, !meansAddress(req)), f)
}

// reportedDescriptorRows is descriptorRowsOfKey for a report, which searches unless f is nil.
func (v *View) reportedDescriptorRows(ctx context.Context, set *rules.Set, req *limit.Request, f *findings) ([]row, error) {
	if f == nil {
		return nil, nil
	}
	own := &findings{patience: f.patience} // f keeps the denials of its first search
	rows, err := v.descriptorRowsOfKey(ctx, set, req, own)
	f.missed = cmp.Or(f.missed, own.missed)
	return slices.DeleteFunc(rows, func(r row) bool { return r.winner.Rule.Shadow }), err
}

// meansAddress reports whether a key that looks like an address is meant as one. A program that resets a user named
// 192.0.2.1 must not reset that address.
func meansAddress(req *limit.Request) bool {
	isMarked := req.IP.IsValid() || address.CutKeyPrefix(req.Key) != req.Key || strings.Contains(req.Key, "/")
	return isMarked && !req.Literal && !req.Secret && !req.Claimed
}

// findTargetsWithDescriptors is findTargets for a reset that searches. It adds Envoy's counters of the key.
func (v *View) findTargetsWithDescriptors(ctx context.Context, set *rules.Set, req limit.Request, rule string) (resetTargets, error) {
	targets, keyErr := v.findTargets(ctx, set, req, rule, true)
	if req.Tier != "" || req.Route != "" || keyErr != nil && !foundNoCounter(keyErr) {
		return targets, keyErr
	}
	f := &findings{patience: resetSearchTime}
	rows, err := v.descriptorRowsOfKey(ctx, set, &req, f)
	if err != nil {
		return resetTargets{}, err
	}
	rows = slices.DeleteFunc(rows, func(r row) bool {
		return !resettable(r.winner.Rule) || rule != "" && rule != r.name() && rule != r.winner.WrittenName()
	})
	if keyErr != nil && len(rows) == 0 {
		return resetTargets{}, keyErr
	}
	own, err := ownDescriptorRows(rows)
	if err != nil {
		return resetTargets{}, err
	}
	targets.active = append(targets.active, own...)
	targets.missed = cmp.Or(targets.missed, f.resetError(), errStillDenied(rows, own))
	targets.hidesKey = targets.hidesKey || slices.ContainsFunc(own, func(r row) bool { return r.envoy.hasCredential() })
	return targets, nil
}

// ownDescriptorRows returns the rows that a reset of a name can clear without giving quota to anybody else. It fails
// if the name belongs to two kinds of client, as 42 does in user=42 and org=42.
func ownDescriptorRows(rows []row) (own []row, err error) {
	var first *envoyLimit // the first row whose key tells the kind of client
	for _, r := range rows {
		if !r.envoy.isOwn() {
			continue
		}
		own = append(own, r)
		kind := r.envoy.client.ClientKind()
		if kind == "" {
			continue
		}
		first = cmp.Or(first, r.envoy)
		if first.client.ClientKind() != kind {
			return nil, &limit.InputError{Field: "key", Problem: fmt.Sprintf("names two clients, in %q and in %q; reset one of these descriptors", first.text, r.envoy.text)}
		}
	}
	if len(own) > 0 {
		return own, nil
	}
	return slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return !r.envoy.isSpelled }), nil
}

// errStillDenied returns an error if a counter that the reset leaves alone denies the client.
func errStillDenied(rows, own []row) error {
	for _, r := range rows {
		isReset := slices.ContainsFunc(own, func(o row) bool { return o.envoy == r.envoy })
		if r.denies() && r.isUsed() && r.envoy.client.Key != "" && !isReset {
			return &limit.InputError{Field: "key", Problem: fmt.Sprintf(
				"has its own limits back, but is denied by %q, which may belong to other clients; to reset that descriptor too, pass it as the key", r.envoy.text)}
		}
	}
	return nil
}

// wholeValueRows returns the rows that a reset of a value clears if it names no limit. These are the client's own
// counters, or else the counter of the only descriptor with the value.
func wholeValueRows(rows []row) ([]row, error) {
	if len(rows) == 0 || rows[0].envoy == nil {
		return rows, nil
	}
	own, err := ownDescriptorRows(rows)
	if err != nil || len(own) > 0 {
		return own, err
	}
	if slices.ContainsFunc(rows, func(r row) bool { return r.Shared || r.envoy.text != rows[0].envoy.text }) {
		return nil, &limit.InputError{Field: "by", Problem: "is missing; the value's descriptors may belong to several clients, so name one of them"}
	}
	return rows, nil
}
