// Package joinname resolves the DNS name through which the instances of a service find each other.
package joinname

import (
	"context"
	"errors"
	"net"
	"strings"

	"github.com/miekg/dns"
)

// A Resolver looks up join names.
type Resolver struct {
	lookupHost    func(ctx context.Context, host string) ([]string, error)
	lookupSRV     func(ctx context.Context, service, protocol, name string) (string, []*net.SRV, error)
	searchDomains func() []string
}

// System returns the Resolver that uses this machine's name servers.
func System() Resolver {
	return Resolver{net.DefaultResolver.LookupHost, net.DefaultResolver.LookupSRV, systemSearchDomains}
}

func systemSearchDomains() []string {
	config, err := dns.ClientConfigFromFile("/etc/resolv.conf")
	if err != nil {
		return nil
	}
	return config.Search
}

// Lookup returns the addresses of a name.
//
// For a name without a dot, the system's resolver tries the search domains and then the bare name, and reports the last
// error. The bare name goes to an outside server, which often fails for such names. That is no outage of DNS. So Lookup
// reports that the name does not exist if the search domains all say so.
func (r Resolver) Lookup(ctx context.Context, name string) ([]string, error) {
	addresses, err := r.lookupHost(ctx, name)
	if err == nil || isNotFound(err) || strings.Contains(name, ".") {
		return addresses, err
	}
	for _, domain := range r.searchDomains() {
		domain = strings.Trim(domain, ".")
		if domain == "" {
			continue
		}
		addresses, err = r.lookupHost(ctx, name+"."+domain+".")
		if !isNotFound(err) {
			break
		}
	}
	return addresses, err
}

func isNotFound(err error) bool {
	failure, ok := errors.AsType[*net.DNSError](err)
	return ok && failure.IsNotFound
}

// mostTargets bounds the lookups of LookupSRV.
const mostTargets = 64

// LookupSRV returns the addresses of the hosts in a name's SRV records, or nothing if it has none. A headless Service of
// Kubernetes has such a record for each pod. Name servers cache each type of record separately, so the answer is fresh unless
// somebody has just asked for it.
func (r Resolver) LookupSRV(ctx context.Context, name string) (addresses []string) {
	_, records, _ := r.lookupSRV(ctx, "", "", name) // an error can come with the valid records
	seen := map[string]bool{}
	for _, record := range records {
		if seen[record.Target] || len(seen) == mostTargets { // a host has one record for each port
			continue
		}
		seen[record.Target] = true
		found, _ := r.lookupHost(ctx, record.Target) // the pod may have gone
		addresses = append(addresses, found...)
	}
	return addresses
}
