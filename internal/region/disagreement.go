package region

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	// compareEvery is the time between comparisons while the digests of two regions differ. A difference
	// is reported only if two comparisons in a row find it, so a change has this long to spread.
	compareEvery = 3 * time.Second
	// maxSuspects is how many differences a link remembers from one comparison to the next.
	maxSuspects = 64
	// maxReported is how many differences a link reports.
	maxReported = 5
)

// comparison is what a link knows about the differences between its two regions. The zero value means
// that it knows of none.
type comparison struct {
	due      int64     // when to compare next
	digests  [2]uint64 // of this region and the other, when the suspects were found
	suspects []status.Disagreement
	reported []status.Disagreement // the first suspects that the comparison before had found too
}

// compareLimits follows up a hello. It forgets all differences if the regions agree, or if the hello
// does not show whether they do.
func (l *link) compareLimits(ctx context.Context, s *linkState) {
	set, now := l.cfg.Rules.Set(), l.cfg.Now()
	was := l.comparison.Load()
	switch {
	case s.err != nil || s.limitsDigest == nil || *s.limitsDigest == set.GlobalDigest() || s.naming != l.cfg.Naming():
		l.comparison.Store(nil)
	case was == nil:
		l.comparison.Store(&comparison{due: now + int64(compareEvery)})
	case now >= was.due:
		l.comparison.Store(l.compareAgain(ctx, s, set, was))
	}
}

// compareAgain returns the comparison that follows was. It asks the other region only if the limits of
// either region have changed.
func (l *link) compareAgain(ctx context.Context, s *linkState, set *rules.Set, was *comparison) *comparison {
	next := &comparison{digests: was.digests, suspects: was.suspects}
	if was.digests != [2]uint64{set.GlobalDigest(), *s.limitsDigest} {
		own := l.catalogs.of(set)
		ctx, cancel := l.call(ctx)
		defer cancel()
		reply, err := s.client.Hello(ctx, &peerpb.HelloRequest{BucketDigests: own.bucketDigests})
		if err != nil || reply.LimitsDigest == nil {
			return &comparison{due: l.cfg.Now() + int64(compareEvery)}
		}
		next = &comparison{digests: [2]uint64{own.digest, reply.GetLimitsDigest()}}
		found := own.differences(reply)
		for _, d := range found[:min(len(found), maxSuspects)] {
			next.suspects = append(next.suspects, d.describe(l.region.Name))
		}
	}
	for _, d := range next.suspects {
		if len(next.reported) < maxReported && slices.Contains(was.suspects, d) {
			next.reported = append(next.reported, d)
		}
	}
	next.due = l.cfg.Now() + int64(compareEvery)
	return next
}

// disagreements returns the differences that have lasted too long to be a change that is still spreading.
func (l *link) disagreements() []status.Disagreement {
	if c := l.comparison.Load(); c != nil {
		return c.reported
	}
	return nil
}

// describe puts a difference into words. It cuts the names short, since the other region may have chosen them.
func (d difference) describe(region string) status.Disagreement {
	entity, rule := d.there.GetEntity(), d.there.GetRule()
	described := status.Disagreement{Region: region}
	if d.here != nil {
		entity, rule = d.here.Of.String(), d.here.Rule.Name
		described.Here = describeSpec(d.here.Rule.Spec)
	}
	if d.there != nil {
		described.There = describeEncodedSpec(d.there.GetSpec())
	}
	described.Entity = fmt.Sprintf("%.200s", entity)
	described.Rule = fmt.Sprintf("%.200s", rule)
	return described
}

func describeEncodedSpec(encoded []byte) string {
	spec, err := algorithm.ParseSpec(encoded)
	if err != nil {
		return "settings that this version cannot read"
	}
	return describeSpec(spec)
}

// describeSpec returns a text such as "600 per 1h (token_bucket, burst 50)".
func describeSpec(spec limit.Spec) string {
	details := []string{spec.Algorithm.String()}
	if spec.Burst != 0 {
		details = append(details, fmt.Sprint("burst ", spec.Burst))
	}
	if spec.Timezone != "" {
		details = append(details, "timezone "+spec.Timezone)
	}
	if spec.BillingDay != 0 {
		details = append(details, fmt.Sprint("billing day ", spec.BillingDay))
	}
	if spec.Durability != 0 {
		details = append(details, "durability "+spec.Durability.String())
	}
	return fmt.Sprintf("%d per %s (%s)", spec.Limit, describeWindow(spec), strings.Join(details, ", "))
}

func describeWindow(spec limit.Spec) string {
	switch {
	case spec.Calendar != limit.NoCalendar:
		return spec.Calendar.String()
	case spec.Window%time.Hour == 0:
		return fmt.Sprintf("%dh", spec.Window/time.Hour)
	case spec.Window%time.Minute == 0:
		return fmt.Sprintf("%dm", spec.Window/time.Minute)
	}
	return spec.Window.String()
}
