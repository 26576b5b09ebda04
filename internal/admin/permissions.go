package admin

import (
	"net/http"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/transport/address"
)

// A permission says who may use a route.
type permission struct {
	role      access.Role // the least role that may
	local     bool        // callers on this machine need no token, unless the server is private
	dashboard bool        // the dashboard's sessions may, if they have the role
	fullToken bool        // the caller's token, or the token behind its session, must have the role full
	why       string      // if not empty, the reason that a caller with too low a role gets
}

var (
	inspecting = permission{role: access.RoleRead, local: true}
	viewing    = permission{role: access.RoleRead, local: true, dashboard: true}
	reading    = permission{role: access.RoleRead}
	helping    = permission{role: access.RoleSupport, dashboard: true}
	operating  = permission{role: access.RoleSupport, dashboard: true, fullToken: true}
	anything   = permission{role: access.RoleFull}

	banningMany = permission{role: access.RoleFull, why: "this ban covers more than one customer, so it needs ringlimit ban or unban, and a token with the role full"}
)

// A route is a method and a path. A path that ends with a slash stands for all paths below it.
type route struct{ method, path string }

// permissions lists the routes that need less than the role full. GET includes HEAD. Bans of one customer are
// missing, because their permission depends on the rest of the path, as does that of a raise; see [permissionFor].
var permissions = map[route]permission{
	{http.MethodGet, statusPath}:  viewing,
	{http.MethodGet, sessionPath}: viewing,
	{http.MethodPost, LookupPath}: viewing,

	{http.MethodGet, bansPath}:        viewing,
	{http.MethodPost, BanPreviewPath}: viewing,

	{http.MethodGet, metricsPath}:       inspecting,
	{http.MethodGet, "/debug/pprof/"}:   inspecting,
	{http.MethodGet, "/v1/members"}:     inspecting,
	{http.MethodGet, "/v1/ring"}:        inspecting,
	{http.MethodGet, "/v1/top"}:         inspecting,
	{http.MethodGet, "/v1/history"}:     inspecting,
	{http.MethodGet, "/v1/descriptors"}: inspecting,
	{http.MethodGet, keysPath}:          inspecting,
	{http.MethodGet, limitsPath}:        inspecting,
	{http.MethodGet, limitsPath + "/"}:  inspecting,
	{http.MethodGet, clientsPath}:       inspecting,
	{http.MethodGet, accountsPath}:      inspecting,
	{http.MethodGet, domainsPath}:       inspecting,
	{http.MethodGet, regionsPath}:       inspecting,
	{http.MethodGet, blockedPath}:       inspecting,
	{http.MethodGet, blockedPath + "/"}: inspecting,
	{http.MethodGet, exemptPath}:        inspecting,
	{http.MethodGet, exemptPath + "/"}:  inspecting,

	{http.MethodPost, DryRunApplyPath}: inspecting,
	{http.MethodPost, DiffPath}:        inspecting,
	{http.MethodPost, ExplainPath}:     inspecting,

	{http.MethodGet, AllUsagePath}:  reading, // the response has the key of every client
	{http.MethodPost, AllUsagePath}: reading,
	{http.MethodPost, usagePath}:    reading,
	{http.MethodPost, sessionPath}:  reading,

	{http.MethodGet, RaisesPath}:          viewing,
	{http.MethodGet, RaisesPath + "/"}:    viewing,
	{http.MethodPut, RaisesPath + "/"}:    helping,
	{http.MethodDelete, RaisesPath + "/"}: helping,

	// Most patches need the role full; see authorizePatch.
	{http.MethodPatch, clientsPath}:  helping,
	{http.MethodPatch, accountsPath}: helping,

	{http.MethodPost, UnbanPath}:       helping, // and what a DELETE of the entry needs
	{http.MethodPost, lookupResetPath}: helping,
	{http.MethodPost, resetPath}:       helping,
	{http.MethodPost, ConfirmPath}:     {role: access.RoleSupport},
}

// permissionFor returns the permission that a request needs. One client has an IPv6 network of ipv6Prefix bits.
func permissionFor(r *http.Request, ipv6Prefix int) permission {
	asked := route{r.Method, r.URL.Path}
	if isRead(r) {
		asked.method = http.MethodGet
	}
	raise, isRaise := strings.CutPrefix(asked.path, RaisesPath+"/")
	isChange := asked.method == http.MethodPut || asked.method == http.MethodDelete
	if isRaise && isChange && namesEveryone(raise) {
		return operating
	}
	for listed, p := range permissions {
		if listed.covers(asked) {
			return p
		}
	}
	entry, isBan := strings.CutPrefix(asked.path, blockedPath+"/")
	switch {
	case !isBan || !isChange:
		return anything
	case namesOneCustomer(entry, ipv6Prefix):
		return helping
	}
	return banningMany
}

func (r route) covers(asked route) bool {
	if strings.HasSuffix(r.path, "/") {
		return r.method == asked.method && strings.HasPrefix(asked.path, r.path)
	}
	return r == asked
}

// namesEveryone reports whether the name of a raise is like "everyone&rule=login".
func namesEveryone(raise string) bool { return slices.Contains(strings.Split(raise, "&"), "everyone") }

// namesOneCustomer reports whether a list entry, such as "client=alice&route=GET /a", matches only one key, account
// or address.
func namesOneCustomer(entry string, ipv6Prefix int) bool {
	fields := map[string]string{}
	for part := range strings.SplitSeq(entry, "&") {
		name, value, _ := strings.Cut(part, "=")
		if _, twice := fields[name]; twice {
			return false
		}
		fields[name] = strings.TrimSpace(value)
	}
	if fields["client"] != "" || fields["account"] != "" {
		return true
	}
	network, ok := address.ParsePrefix(fields["ip"])
	isClientNetwork := network.Addr().Is6() && ipv6Prefix > 0 && network.Bits() >= ipv6Prefix
	return ok && (network.IsSingleIP() || isClientNetwork)
}
