package admin

import (
	"fmt"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

// ExplainedDescriptors has one result for each descriptor of an [ExplainRequest].
type ExplainedDescriptors struct {
	Descriptors []ExplainedDescriptor `json:"descriptors"`
}

// ExplainedDescriptor says which limit a descriptor meets, or why none.
type ExplainedDescriptor struct {
	Descriptor string            `json:"descriptor"`
	Entry      string            `json:"entry"` // the last that it has reached
	Limit      *descriptor.Limit `json:"rate_limit,omitempty"`
	Outcome    string            `json:"outcome"`
}

// ExplainDescriptors says which limits of a set apply to one of Envoy's calls. The error is a *[limit.InputError].
func ExplainDescriptors(set *rules.Set, domainName string, texts []string) (all ExplainedDescriptors, err error) {
	req, err := descriptor.ParseRequest(domainName, texts)
	if err != nil {
		return all, &limit.InputError{Field: "descriptors", Problem: err.Error()}
	}
	domain := set.Domain(domainName)
	if domain == nil {
		problem := fmt.Sprintf("%q is unknown, so its requests are allowed; known domains: %q", domainName, set.Domains())
		return all, &limit.InputError{Field: "domain", Problem: problem}
	}
	statuses, err := domain.Match(req)
	if err != nil {
		return all, err
	}
	for i, d := range req.Descriptors {
		trail := domain.Follow(d.Pairs)
		x := ExplainedDescriptor{Descriptor: texts[i], Limit: statuses[i].Limit, Outcome: descriptorOutcome(d.Pairs, trail, &statuses[i])}
		if len(trail) > 0 {
			x.Entry = trail[len(trail)-1].Path()
		}
		if _, settles := d.HoldID(); settles {
			x.Entry = ""
			x.Outcome = "no limit: it settles a hold"
		}
		all.Descriptors = append(all.Descriptors, x)
	}
	return all, nil
}

func descriptorOutcome(pairs []descriptor.Pair, trail []*descriptor.Entry, s *descriptor.Status) string {
	switch n := len(trail); {
	case n < len(pairs):
		return fmt.Sprintf("no limit: level %d has no entry for %s", n+1, pairs[n])
	case trail[n-1].Limit == nil:
		return "no limit: the matching entry sets no limit"
	case s.Limit == nil:
		return "no limit: replaced by the limit of another descriptor"
	case s.Entry.ShadowMode:
		return "applies in shadow mode"
	case s.Entry.QuotaMode:
		return "applies as a quota"
	}
	return "applies"
}
