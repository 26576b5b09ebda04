package joinname

import (
	"context"
	"errors"
	"net"
	"slices"
	"testing"
)

var (
	errNotFound      = &net.DNSError{Err: "no such host", IsNotFound: true}
	errServerFailure = &net.DNSError{Err: "server misbehaving", IsTemporary: true}
)

func TestOnlyAFailureOfASearchDomainIsAnOutage(t *testing.T) {
	domains := []string{"prod.svc", "svc.", "."}
	for _, tt := range []struct {
		about, name string
		domains     []string
		unknown     []string // the other names fail
		want        error
	}{
		{"only the bare name fails", "peers", domains, []string{"peers.prod.svc.", "peers.svc."}, errNotFound},
		{"the name server fails", "peers", domains, nil, errServerFailure},
		{"one domain fails", "peers", domains, []string{"peers.svc."}, errServerFailure},
		{"no search domains", "peers", nil, nil, errServerFailure},
		{"a full name", "app.internal", domains, []string{"app.internal.prod.svc.", "app.internal.svc."}, errServerFailure},
	} {
		r := Resolver{searchDomains: func() []string { return tt.domains }}
		r.lookupHost = func(_ context.Context, name string) ([]string, error) {
			if slices.Contains(tt.unknown, name) {
				return nil, errNotFound
			}
			return nil, errServerFailure
		}
		if _, err := r.Lookup(t.Context(), tt.name); !errors.Is(err, tt.want) {
			t.Errorf("%s: got %v, want %v", tt.about, err, tt.want)
		}
	}
}

func TestLookupSRVReturnsEachHostOnce(t *testing.T) {
	r := Resolver{
		lookupSRV: func(context.Context, string, string, string) (string, []*net.SRV, error) {
			return "", []*net.SRV{{Target: "a.", Port: 7702}, {Target: "gone."}, {Target: "a.", Port: 7703}, {Target: "b."}}, nil
		},
		lookupHost: func(_ context.Context, name string) ([]string, error) {
			return map[string][]string{"a.": {"10.0.0.1"}, "b.": {"10.0.0.2"}}[name], nil
		},
	}
	if got, want := r.LookupSRV(t.Context(), "peers"), []string{"10.0.0.1", "10.0.0.2"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
