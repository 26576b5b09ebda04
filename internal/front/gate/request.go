package gate

import (
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/limit"
)

// Entrypoint says by which way a request without a JSON body arrived.
type Entrypoint uint8

const (
	ViaAuthorize  Entrypoint = iota // /v1/authorize: a proxy asks on behalf of its client
	ViaMiddleware                   // the middleware: a client, or a trusted proxy
	ViaEdge                         // the middleware in a gateway; see Config.Edge
)

// headerRequest is a request without a JSON body, as its headers describe it.
type headerRequest struct {
	limit.Request        // Key is empty if the request has none of the configured keys
	ByAddress       bool // the key is the address that the request came from
	Named           bool // Config.Request has set the key
	viaUnknownProxy bool // a proxy that is not trusted forwarded it, so all clients may have this address
	believed        bool // see clientAddress
	sharing         sharing
}

// fullIP returns the request's address without the mask of ipv6_prefix.
func (r *headerRequest) fullIP() netip.Addr { return cmp.Or(r.FullIP, r.IP) }

// readRequest reads the key, address, route and tier of a request. path is the path of the
// request itself, still percent-encoded. The error is a *limit.InputError that names the
// header.
func (id *Identity) readRequest(r *http.Request, via Entrypoint, path string) (headerRequest, error) {
	client := id.clientAddress(r, via, path)
	req := client.request()
	requests.MaskIP(&req.Request, id.Network(client.addr))
	routeErr := id.readRoute(r, via, &client, path, &req)
	if err := id.readKey(r.Header, &client, id.keys, &req); err != nil || req.Key == "" {
		return req, err // without a key, checkLists deals with a bad route
	}
	if routeErr != nil {
		return req, routeErr
	}
	err := id.readTier(r.Header, &client, &req)
	return req, err
}

// readCompleted is readRequest for a program that completes requests itself; see [Config].Request.
// The error may also be that of complete.
func (id *Identity) readCompleted(r *http.Request, via Entrypoint, path string, complete func(*http.Request, *limit.Request) error) (headerRequest, error) {
	client := id.clientAddress(r, via, path)
	addr := id.Network(client.addr)
	req := client.request()
	requests.MaskIP(&req.Request, addr)
	req.Claimed = id.addressLimit
	headerErr := cmp.Or(id.readRoute(r, via, &client, path, &req), id.readTier(r.Header, &client, &req))
	completeErr := complete(r, &req.Request) // even with invalid headers, which a dry run must not refuse
	err := cmp.Or(headerErr, completeErr)
	if err != nil {
		return req, err
	}
	if req.IP != addr { // the program knows better
		req.IP, req.viaUnknownProxy, req.sharing = address.Normal(req.IP), false, notShared
		requests.MaskIP(&req.Request, id.Network(req.IP))
		req.UnverifiedIP = false
		client.found = true
	}
	if isOwnAddressKey(req.Key, req.IP) && id.fallbackKeys[0] == addressKey {
		req.Key = "" // the client is anonymous, which matters to outer limits
	}
	if req.Key != "" {
		req.Named = true
		req.Claimed = req.Claimed && req.IP.IsValid()
		if req.Preflight {
			id.identifyPreflight(&req, false, r.Header)
		}
		req.Key = keytext.Escape(req.Key)
		return req, nil
	}
	req.Claimed = false
	err = id.readKey(r.Header, &client, id.fallbackKeys, &req)
	if err == nil && id.sharesUnknownAddress(&req) {
		req.Key = UnknownAddressKey
		req.ByAddress = true
	}
	return req, err
}

// sharesUnknownAddress reports whether a limit in code would count the request by its IP address, if it had one.
// Requests on a Unix socket have none, nor have those that a test makes with http.NewRequest.
func (id *Identity) sharesUnknownAddress(req *headerRequest) bool {
	if req.Key != "" || req.Limit == nil || req.Preflight || id.allowMissing {
		return false
	}
	return slices.Contains(id.fallbackKeys, addressKey)
}

// readKey takes the first key of sources that the request has. It leaves req.Key empty if there is
// none, or if the request needs none.
func (id *Identity) readKey(h http.Header, client *clientAddress, sources []keySource, req *headerRequest) error {
	key, err := id.key(h, sources, req.IP)
	if err != nil {
		return err
	}
	if key.text != "" {
		id.useKey(&key, client, req)
	}
	if req.Preflight {
		id.identifyPreflight(req, key.kind == headerValue, h)
	}
	return nil
}

// useKey gives the request its key, and decides whether the per-IP backstop applies.
func (id *Identity) useKey(key *key, client *clientAddress, req *headerRequest) {
	req.Key, req.Secret, req.ByAddress = key.text, key.secret, key.kind == requestAddress
	req.Readable = key.readable
	if req.ByAddress || key.kind == headerAddress && key.addr == req.IP {
		req.Client = id.wideNetwork(req.Key)
	}
	if key.kind != headerAddress || !client.proxied || client.found && key.addr != req.IP {
		req.Claimed = id.addressLimit && !req.ByAddress && req.IP.IsValid()
		return
	}
	req.IP, req.viaUnknownProxy, req.sharing = key.addr, false, notShared // the proxy may have sent only this header
	req.UnverifiedIP = req.UnverifiedIP || id.defaultTrust
	if !client.found && key.fullAddr != key.addr {
		req.FullIP = key.fullAddr
	}
}

// wideNetwork returns the IPv6 network that an address key stands for, if it is wider than a subnet, or else "". The
// key does not tell the network's size, and the node may have another prefix.
func (id *Identity) wideNetwork(key string) string {
	if id.ipv6Bits >= address.SubnetBits || !strings.Contains(key, "::") {
		return ""
	}
	return address.CutKeyPrefix(key) + "/" + strconv.Itoa(id.ipv6Bits)
}

func (id *Identity) readRoute(r *http.Request, via Entrypoint, client *clientAddress, path string, req *headerRequest) (err error) {
	req.Route, err = id.route(r, client.believed, path)
	req.Preflight = isPreflight(req.Route, r, via)
	return err
}

func (id *Identity) readTier(h http.Header, client *clientAddress, req *headerRequest) (err error) {
	if id.tier != "" && client.believed {
		req.Tier, err = singleHeader(h, id.tier)
	}
	return err
}

// route returns the route in the headers of a trusted proxy, or else that of the request itself.
func (id *Identity) route(r *http.Request, trusted bool, path string) (string, error) {
	if trusted {
		if route, err := id.forwardedRoute(r.Header); route != "" || err != nil {
			return route, err
		}
	}
	return routeOf(r.Method, path), nil
}

// singleHeader returns the value of a header that may occur once. If it came twice, the limiter
// could count one value while the service behind it uses the other.
func singleHeader(h http.Header, name string) (string, error) {
	switch lines := h[name]; len(lines) {
	case 0:
		return "", nil
	case 1:
		return strings.TrimSpace(lines[0]), nil
	default:
		return "", &limit.InputError{Field: name, Problem: fmt.Sprintf("appears %d times; send it only once", len(lines))}
	}
}

// routeSource is the canonical names of two headers.
type routeSource struct{ method, uri string }

// forwardedRoute returns the route that the proxy in front names, or "". A client can add those
// headers that the proxy does not set. So two pairs that contradict each other are refused:
// otherwise a client of nginx could choose its rule with X-Forwarded-Uri.
func (id *Identity) forwardedRoute(h http.Header) (string, error) {
	var route string
	for _, source := range id.routes {
		named, err := source.read(h)
		switch {
		case err != nil:
			return "", err
		case named == "" || named == route:
		case route != "":
			return "", source.errContradicts()
		default:
			route = named
		}
	}
	return route, nil
}

func (s routeSource) errContradicts() error {
	return &limit.InputError{
		Field:   s.uri,
		Problem: "contradicts another header that names the route; the proxy must remove the route header that it does not set",
	}
}

// read returns the route in a pair of headers, or "" if one of them is missing.
func (s routeSource) read(h http.Header) (string, error) {
	method, err := singleHeader(h, s.method)
	if err != nil {
		return "", err
	}
	uri, err := singleHeader(h, s.uri)
	if err != nil || method == "" || uri == "" {
		return "", err
	}
	return routeOf(method, uri), nil
}

// routeOf drops the query, which may be long and matches no rule. The path stays
// percent-encoded, because package rules decodes it: decoding twice would let a client spell
// one path as another.
func routeOf(method, uri string) string {
	path, _, _ := strings.Cut(uri, "?")
	return method + " " + path
}

// AuthorizePath is the path of external authorization. Envoy's ext_authz appends the client's
// path to it.
const AuthorizePath = "/v1/authorize"

func HasBody(r *http.Request) bool { return r.Body != nil && r.Body != http.NoBody }
