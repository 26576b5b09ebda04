package plan

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/realclientip/realclientip-go/ranges"

	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/plan/accesslog"
)

func (t *Traffic) findWarnings() []string {
	c := t.census()
	warnings := []string{c.placeholderWarning(), cmp.Or(c.proxyWarning(t.Log.Forwarded), c.cdnWarning(), c.countWarning())}
	if 2*c.slow > c.requests {
		warnings = append(warnings, fmt.Sprintf("Most requests seem to take over %v. If they did not, set --duration-unit.", slowRequest))
	}
	if 2*c.withoutMethod > c.requests {
		warnings = append(warnings, "Most requests have no method, so rules for a method do not match them. Name the field with --method.")
	}
	if !t.Log.Seconds && c.requests >= enoughRequests && t.Log.To.Sub(t.Log.From) >= time.Minute {
		warnings = append(warnings, "The timestamps are whole minutes, so all requests in a minute count as one burst. Name a more precise field with --time.")
	}
	var skipped int64
	for _, unread := range t.Log.Unread {
		skipped += unread.Count
	}
	if skipped > t.Log.Requests {
		warnings = append(warnings, "Most lines were skipped. If those lines are requests, this result covers only a part of the traffic.")
	}
	return slices.DeleteFunc(warnings, func(w string) bool { return w == "" })
}

const (
	// enoughRequests is the size of the smallest log whose number of clients says anything.
	enoughRequests = 20
	// So few clients are probably proxies, if they send nearly all the requests.
	fewClients          = 4
	fewPrivateAddresses = 16
	// slowRequest is an unlikely duration for a typical request.
	slowRequest = 10 * time.Second
)

// census counts the sampled requests.
type census struct {
	requests, withKey, withoutMethod, placeholders, slow int

	byKey     map[string]int
	byAddress map[netip.Addr]int // only the requests without a key
}

func (t *Traffic) census() *census {
	c := &census{requests: len(t.sample.records), byKey: map[string]int{}, byAddress: map[netip.Addr]int{}}
	var r accesslog.Request
	for _, record := range t.sample.records {
		r.Decode(0, record)
		if r.Key != "" {
			c.withKey++
			c.byKey[r.Key]++
		} else {
			c.byAddress[network(r.Address)]++
		}
		if isPlaceholder(&r) {
			c.placeholders++
		}
		if r.Method == "" && r.Path != "" {
			c.withoutMethod++
		}
		if r.Duration > slowRequest {
			c.slow++
		}
	}
	return c
}

// isPlaceholder reports whether the server logged a stand-in for a missing or secret value.
func isPlaceholder(r *accesslog.Request) bool {
	if r.Key == "" {
		return r.Address.IsUnspecified()
	}
	if r.Key == `\N` { // NULL in a database export
		return true
	}
	switch strings.Trim(strings.TrimPrefix(strings.ToLower(accesslog.WithoutScheme(r.Key)), "bearer"), ` []<>()*-"'\`) {
	case "", "null", "nil", "none", "undefined", "unknown", "n/a", "anonymous", "redacted", "filtered", "masked", "hidden", "xxx":
		return true
	}
	return false
}

func (c *census) placeholderWarning() string {
	percent := 100 * c.placeholders / c.requests
	if percent == 0 {
		return ""
	}
	return fmt.Sprintf("In %d%% of the requests, the client is a placeholder for a missing or redacted value. "+
		"These requests count as one client. Use --client or --address to name another field.", percent)
}

// proxyWarning looks for forwarded addresses behind the addresses that were taken for clients.
func (c *census) proxyWarning(forwarded map[accesslog.Forwarding]int64) string {
	var all int64
	var commonest accesslog.Forwarding
	for _, where := range slices.SortedFunc(maps.Keys(forwarded), compareForwarding) {
		all += forwarded[where]
		if commonest.Field == "" || forwarded[where] > forwarded[commonest] {
			commonest = where
		}
	}
	if commonest.Field == "" || 4*forwarded[commonest] < all || c.withKey == c.requests {
		return ""
	}
	flags := "--address " + commonest.Field
	if commonest.Field == accesslog.UnnamedField {
		flags = "--format to describe the end of the line, and --address"
	}
	if commonest.SkipProxies > 0 {
		flags += fmt.Sprint(" --skip-proxies ", commonest.SkipProxies)
	}
	return fmt.Sprintf("The clients may be proxies: %d%% of the requests were forwarded for another address. To count by that address, use %s.",
		100*forwarded[commonest]/all, flags)
}

func compareForwarding(a, b accesslog.Forwarding) int {
	return cmp.Or(cmp.Compare(a.Field, b.Field), cmp.Compare(a.SkipProxies, b.SkipProxies))
}

// cdnWarning looks for Cloudflare's proxies, which are so many that they look like ordinary clients.
func (c *census) cdnWarning() string {
	networks := each.Map(ranges.Cloudflare, netip.MustParsePrefix)
	proxied := 0
	for addr, requests := range c.byAddress {
		if slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Contains(addr) }) {
			proxied += requests
		}
	}
	// A minority may be real clients, such as Cloudflare Workers.
	if 2*proxied < c.requests {
		return ""
	}
	return fmt.Sprintf("The clients may be proxies: %d%% of the requests come from Cloudflare's addresses. "+
		"Log the CF-Connecting-IP header, and use --address CF-Connecting-IP.", 100*proxied/c.requests)
}

// countWarning looks for implausibly few or many clients.
func (c *census) countWarning() string {
	advice := "If the server is behind a proxy, use --address to name the field with the client's IP address."
	if 2*c.withKey > c.requests {
		advice = "Check that --client names a field that differs between clients."
	}
	perClient := slices.Collect(maps.Values(c.byKey))
	var perPrivateAddress []int
	for addr, requests := range c.byAddress {
		perClient = append(perClient, requests)
		if addr.IsPrivate() || !addr.IsGlobalUnicast() {
			perPrivateAddress = append(perPrivateAddress, requests)
		}
	}
	nearlyAll := c.requests * 9 / 10
	switch {
	case len(perClient) == 1 && c.requests > 1:
		return "All requests come from one client. " + advice
	case c.requests < enoughRequests:
	case len(perClient) >= nearlyAll:
		return "Nearly every request has a different client, so limits will seem far lower than they need to be. " +
			"Use --client or --address to name a field that stays the same for each client, and a log that is not sampled."
	case sumOfLargest(perClient, fewClients) >= nearlyAll:
		return fmt.Sprintf("Nearly all requests come from %d clients or fewer. %s", fewClients, advice)
	case sumOfLargest(perPrivateAddress, fewPrivateAddresses) >= nearlyAll:
		return "Nearly all requests come from a few private addresses. " + advice
	}
	return ""
}

func sumOfLargest(counts []int, n int) (sum int) {
	sorted := slices.Sorted(slices.Values(counts))
	for _, count := range sorted[max(0, len(sorted)-n):] {
		sum += count
	}
	return sum
}
