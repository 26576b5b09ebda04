package usage

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage/search"
	"github.com/ringlimit/ringlimit/limit"
)

// Some customers are only a value in their requests: an attribute such as an organization, or a value in a descriptor
// of Envoy. They have counters, but no key or plan.

// isValue reports whether a subject is such a customer.
func isValue(subject status.Subject) bool {
	return subject.Kind == status.AttributeSubject || subject.Kind == status.DescriptorSubject
}

// valueRows returns the rows of a value's counters.
func (v *View) valueRows(ctx context.Context, set *rules.Set, subject status.Subject, f *findings) ([]row, error) {
	if err := v.cfg.Failed(); err != nil {
		return nil, err
	}
	if subject.Name == "" || len(subject.Name) > limit.MaxKeyBytes {
		return nil, &limit.InputError{Field: "subject", Problem: fmt.Sprintf("must have a name of 1 to %d bytes", limit.MaxKeyBytes)}
	}
	if subject.Kind == status.DescriptorSubject {
		return v.descriptorRows(ctx, set, readEnvoyName(subject.Name, false), f)
	}
	return v.attributeRows(ctx, set, subject.Name, f)
}

// attributeRows returns the rows of the counters that count by an attribute, written like org=acme, and by neither
// client nor account.
func (v *View) attributeRows(ctx context.Context, set *rules.Set, text string, f *findings) ([]row, error) {
	name, value, ok := strings.Cut(text, "=")
	if !ok {
		return nil, &limit.InputError{Field: "subject", Problem: fmt.Sprintf("%.64q is not an attribute; write it like org=acme", text)}
	}
	v.search(ctx, f, &search.Query{Attributes: []string{value}})
	counters := slices.DeleteFunc(slices.Clone(f.counters), func(c foundCounter) bool {
		return c.Client != "" || c.Account != "" || value == "" || c.Others[counter.ByAttribute+name] != value
	})
	req := withAttribute(limit.Request{Key: absentKey}, name, value)
	var found limitSet
	counters = f.bounded(counters)
	found.addCounters(set, req, counters, v.matchAllRoutes)
	limits := slices.DeleteFunc(found.limits, func(l tierLimit) bool {
		return !slices.ContainsFunc(counters, func(c foundCounter) bool { return bytes.Equal(c.Counter, l.Counter) })
	})
	rows, err := v.readLimits(ctx, limits)
	return onePerLimit(rows), err
}

// attributesWith returns the attributes that have counters of their own for a value.
func (f *findings) attributesWith(value string) (subjects []status.Subject) {
	for _, c := range f.counters {
		for label, counted := range c.Others {
			name, isAttribute := strings.CutPrefix(label, counter.ByAttribute)
			if isAttribute && counted == value && c.Client == "" && c.Account == "" {
				subjects = appendNew(subjects, status.Subject{Kind: status.AttributeSubject, Name: name + "=" + value})
			}
		}
	}
	sort.Slice(subjects, func(i, j int) bool { return subjects[i].Name < subjects[j].Name })
	return subjects
}

// lookUpValue is lookUp for a value.
func (v *View) lookUpValue(ctx context.Context, set *rules.Set, subject status.Subject, f *findings) (status.Lookup, error) {
	rows, err := v.valueRows(ctx, set, subject, f)
	if err != nil {
		return status.Lookup{}, err
	}
	found := status.Lookup{Time: reportedTime(v.cfg.Now()), Subject: subject, Key: subject.Name, State: status.CustomerAllowed}
	if hidden := set.Keys().Hiding.Logged(subject.Name); hidden != subject.Name { // the history has a raise under this name
		found.HiddenName = hidden
	}
	for i := range rows {
		r := &rows[i]
		l := v.clientLimit(r, "")
		l.Subject = subject
		found.Limits = append(found.Limits, l)
		found.ListedAs = appendNew(found.ListedAs, l.ListedAs)
		found.Known = found.Known || !r.unanswered
		found.Incomplete = found.Incomplete || r.isIncomplete()
		if !r.denies() {
			continue
		}
		found.Reasons = append(found.Reasons, limitReason(r, &l))
		if deniesAll(r, rows) {
			found.State = status.CustomerDenied
		} else if found.State == status.CustomerAllowed {
			found.State = status.CustomerPartlyDenied
		}
	}
	found.Incomplete = found.Incomplete || f.missed != nil
	if subject.Kind == status.DescriptorSubject {
		v.addDescriptorBans(&found, set, rows)
	}
	v.addActions(&found, set, rows)
	if _, err := wholeValueRows(rows); err != nil {
		found.CanReset = false
	}
	for _, l := range found.Limits {
		if l.CanRaise && subject.Kind == status.DescriptorSubject {
			v.addRaises(&found, set, []limit.Request{{Key: l.Raise.Subject.Name}})
		}
	}
	return found, nil
}

// deniesAll reports whether a row that denies some requests of a value is known to deny all of them.
func deniesAll(r *row, rows []row) bool {
	if r.envoy == nil {
		return r.Tier == "" && len(r.winner.Counter.Values().Others) == 1
	}
	isAlternative := func(other row) bool { return other.envoy.isAlternativeTo(r.envoy) && !other.denies() }
	return !r.envoy.isQuota && !slices.ContainsFunc(rows, isAlternative)
}

// valueTargets is findTargets for a value.
func (v *View) valueTargets(ctx context.Context, set *rules.Set, asked *status.ResetRequest) (resetTargets, error) {
	f := &findings{patience: resetSearchTime}
	rows, err := v.valueRows(ctx, set, asked.Subject, f)
	if err != nil {
		return resetTargets{}, err
	}
	rows = slices.DeleteFunc(rows, func(r row) bool { return !resettable(r.winner.Rule) || !r.isSelectedBy(asked) })
	if len(asked.By) == 0 {
		rows, err = wholeValueRows(rows)
		if err != nil {
			return resetTargets{}, err
		}
	}
	return resetTargets{active: rows, missed: f.resetError()}, nil
}

// isSelectedBy reports whether the row has the rule, the tier and the values that a reset names.
func (r *row) isSelectedBy(asked *status.ResetRequest) bool {
	others := r.others()
	for label, value := range asked.By {
		if others[label] != value {
			return false
		}
	}
	return (asked.Rule == "" || asked.Rule == r.name()) && (asked.Tier == "" || asked.Tier == r.Tier)
}
