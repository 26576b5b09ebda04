package node

import (
	"testing"

	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

const domainsWithKeys = `
blocked: [{client: alice, secret: false}]
domains:
  edge:
    descriptors:
      - {key: api_key, rate_limit: {unit: year, requests_per_unit: 2}}
      - {key: api_key, value: sk_paying, rate_limit: {unit: year, requests_per_unit: 5}}
  edited:
    descriptors:
      - {key: api_key, value: sk_paying, rate_limit: {unit: year, requests_per_unit: 1}}
`

// wantDescriptorLeft sends requests with an API key until one is denied.
func (s *site) wantDescriptorLeft(domain, key string, want int) {
	s.t.Helper()
	req := descriptor.Request{Domain: domain, Descriptors: []descriptor.Descriptor{{Pairs: []descriptor.Pair{{Key: "api_key", Value: key}}, Hits: 1}}}
	for i := range want + 1 {
		resp, err := s.nodes[i%len(s.nodes)].CheckDescriptors(s.t.Context(), &req)
		if err != nil || resp.Refused != (i == want) {
			s.t.Fatalf("request %d of %s in %s, which has %d left: %+v, %v", i+1, key, domain, want, resp, err)
		}
	}
}

func (s *site) editDomain() {
	s.t.Helper()
	body := `{"descriptors":[{"key":"api_key","value":"sk_paying","rate_limit":{"unit":"year","requests_per_unit":7}}]}`
	if _, err := s.nodes[0].PutDomain("edited", []byte(body), live.Precondition{}); err != nil {
		s.t.Fatal(err)
	}
}

func TestNewClusterStoresNoKeyOfADomain(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newSite(t, "a", 2, rules.PlainNames, domainsWithKeys, inDirectories(t))
		defer s.stop()
		s.editDomain()
		s.wantDescriptorLeft("edge", "sk_paying", 5)
		s.wantDescriptorLeft("edge", keyname.Hide("sk_paying"), 2) // a name is no key
		s.wantDescriptorLeft("edited", "sk_paying", 7)
		s.wantNoKeys()

		subject := status.Subject{Kind: status.DescriptorSubject, Name: "sk_paying"}
		if _, err := s.nodes[1].ResetCustomer(t.Context(), status.ResetRequest{Subject: subject}, "ann"); err != nil {
			t.Fatal(err)
		}
		s.wantDescriptorLeft("edge", "sk_paying", 5)
	})
}
