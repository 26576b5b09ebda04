package gateways

import "testing"

// What every test site has of its own.
const (
	hsts      = "max-age=31536000"
	realIP    = "192.0.2.7" // sent to the application in X-Real-IP
	errorPage = "the site's error page"
	bodyLimit = 100_000
)

// site describes a site's own settings in a gateway's language. The site adds HSTS to responses and removes
// X-Powered-By, and it sets X-Real-IP and X-Forwarded-Proto for the application. It shows its error page if the
// application fails, and it limits bodies.
type site struct {
	edits []string // add the settings to the example's files

	limitsOnlyKnownLengths bool // cannot limit a chunked body
	largeBodyIs502         bool // may answer 502 to a body above the limit, even without ringlimit
	noErrorsWhileOpen      bool // fails open in its error handler, which cannot handle a second error
	onlyRouteFilters       bool // has only a route's filters, which errors, denials and preflights do not reach
	onlyApplication        bool // has no settings, so only the application's statuses and headers are tested
}

func (g *gateway) site(t *testing.T) site {
	switch g.name {
	case "nginx":
		return nginxSite()
	case "caddy":
		return caddySite()
	case "caddy-module":
		return caddyModuleSite()
	case "apache2":
		return apacheSite()
	case "traefik":
		return traefikSite()
	case "envoy":
		return envoySite()
	case "spring":
		return springSite()
	case "servlet":
		return site{onlyApplication: true}
	default:
		return haproxySite(t)
	}
}

// The application serves the page for 502, so that request passes through the limited location again.
func nginxSite() site {
	return site{edits: []string{"set $when_gone open", `
		add_header Strict-Transport-Security ` + hsts + ` always;
		proxy_hide_header X-Powered-By;
		proxy_set_header X-Real-IP ` + realIP + `;
		proxy_set_header X-Forwarded-Proto https;
		client_max_body_size 100000;
		error_page 502 /error-page;
		error_page 403 /forbidden-page;
		location = /forbidden-page { return 200 "` + errorPage + `"; }
		location /private { deny all; try_files /dev/null @limited; }
		location /healthz { proxy_pass http://127.0.0.1:8080; }
		location /echo/upload { client_max_body_size 200000; set $ringlimit_next @upload; try_files /dev/null @limited; }
		location @upload { client_max_body_size 200000; proxy_pass http://127.0.0.1:8080; }
		set $when_gone open`,
	}}
}

const (
	caddySettings = `
		header Strict-Transport-Security ` + hsts + `
		header -X-Powered-By
		request_header X-Real-IP ` + realIP + `
		request_body {
			max_size 100000
		}
`
	caddyProxy     = "reverse_proxy 127.0.0.1:8080 {\nheader_up X-Forwarded-Proto https\n}"
	caddyErrorPage = "route {\nrespond \"" + errorPage + "\" {http.error.status_code}\n}\n"
)

func caddySite() site {
	return site{noErrorsWhileOpen: true, largeBodyIs502: true, edits: []string{
		"\troute { #", caddySettings + "route { #",
		"reverse_proxy 127.0.0.1:8080", "header -X-Powered-By\n" + caddyProxy,
		"# Put your own error pages", caddyErrorPage + "#",
	}}
}

func caddyModuleSite() site {
	return site{edits: []string{
		"\troute { #", caddySettings + "handle_errors {\n" + caddyErrorPage + "}\nroute { #",
		"reverse_proxy 127.0.0.1:8080", caddyProxy,
	}}
}

func haproxySite(t *testing.T) site {
	return site{limitsOnlyKnownLengths: true, edits: []string{"option forwardfor", `option forwardfor
		http-after-response set-header Strict-Transport-Security ` + hsts + `
		http-response del-header X-Powered-By
		http-request set-header X-Real-IP ` + realIP + `
		http-request set-header X-Forwarded-Proto https
		http-request deny status 413 if { req.hdr_val(content-length) gt 100000 }
		http-error status 502 content-type text/plain file ` + tempFile(t, errorPage),
	}}
}

// LimitRequestBody does not apply to proxied requests, so the site checks Content-Length.
func apacheSite() site {
	return site{limitsOnlyKnownLengths: true, edits: []string{
		"LuaScope", "LoadModule alias_module /usr/lib/apache2/modules/mod_alias.so\nLuaScope",
		"</VirtualHost>", `
		Header always set Strict-Transport-Security ` + hsts + `
		Header unset X-Powered-By
		RequestHeader set X-Real-IP ` + realIP + `
		RequestHeader set X-Forwarded-Proto https
		<If "%{HTTP:Content-Length} -gt 100000">
			Redirect 413
		</If>
		ErrorDocument 502 "` + errorPage + `"
		</VirtualHost>`,
	}}
}

// The router v1 lists no entry points, and its rule matches the path of the checks. Probes use Traefik's /ping.
func traefikSite() site {
	return site{edits: []string{
		"[clear] #", "[site-headers, site-errors, site-limit, clear] #",
		"    again:\n", `    site-headers:
      headers:
        customResponseHeaders: {Strict-Transport-Security: ` + hsts + `, X-Powered-By: ""}
        customRequestHeaders: {X-Real-IP: ` + realIP + `, X-Forwarded-Proto: https}
    site-errors: {errors: {status: ["502"], service: app, query: /error-page}}
    site-limit: {buffering: {maxRequestBodyBytes: 100000}}
    again:
`,
		"entryPoint: pass", "entryPoint: web",
		"  routers:\n", "  routers:\n    v1: {rule: PathPrefix(`/v1/`), service: app}\n",
	}}
}

func springSite() site {
	return site{limitsOnlyKnownLengths: true, onlyRouteFilters: true, edits: []string{"predicates: [Path=/**]", `predicates: [Path=/**]
    filters:
      - AddResponseHeader=Strict-Transport-Security, ` + hsts + `
      - RemoveResponseHeader=X-Powered-By
      - SetRequestHeader=X-Real-IP, ` + realIP + `
      - SetRequestHeader=X-Forwarded-Proto, https
      - {name: RequestSize, args: {maxSize: 100000B}}
spring.cloud.gateway.server.webflux.trusted-proxies: .*
spring.cloud.gateway.server.webflux.x-forwarded.proto-enabled: false`,
	}}
}

func envoySite() site {
	const overwrite = "append_action: OVERWRITE_IF_EXISTS_OR_ADD"
	return site{edits: []string{
		"route_config:\n", `route_config:
                  response_headers_to_add: [header: {key: strict-transport-security, value: ` + hsts + `}]
                  response_headers_to_remove: [x-powered-by]
                  request_headers_to_add:
                    - {header: {key: x-real-ip, value: ` + realIP + `}, ` + overwrite + `}
                    - {header: {key: x-forwarded-proto, value: https}, ` + overwrite + `}
`,
		" routes:\n", ` routes:
                        - {match: {path: /busy}, direct_response: {status: 429}}
`,
		"mappers:\n", `mappers:
                    - {filter: {response_flag_filter: {flags: [UC]}}, status_code: 502, body: {inline_string: "` + errorPage + `"}}
`,
		"# Put authentication", `- name: limit
                    typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.http.buffer.v3.Buffer, max_request_bytes: 100000}
                  # Put authentication`,
		"filter_chains:\n", "per_connection_buffer_limit_bytes: 32768\n      filter_chains:\n",
	}}
}
